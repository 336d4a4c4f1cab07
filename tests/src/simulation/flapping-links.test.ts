/** Links between the members of a simulated cluster fail and recover again and again. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstSeed, trace, underSeed } from '@etcd-ts/testkit'
import { SimCluster } from './sim-cluster.ts'

const FLAPS = 100
const flags = ['--pre-vote=true', '--election-timeout=1000']
/** Well below an election timeout, after which a leader that is cut off is given up. */
const CUT_MS_MAX = 300
const HEALED_MS_MIN = 120

void test(`links that fail ${FLAPS} times for a moment cause no election (seed ${firstSeed})`, () =>
  underSeed(firstSeed, async () => {
    const simulation = new SimCluster(firstSeed, { members: 3, time: {}, flags, trace })
    const { random, network, counts } = simulation
    simulation.found()
    await simulation.until('a cluster', () => simulation.isOne())
    const { leader } = simulation
    assert.ok(leader !== undefined)
    const elections = counts.elections
    for (let i = 0; i < FLAPS; i++) {
      // All links of the leader, or the one to a single follower.
      const followers = simulation.nodes.filter((node) => node !== leader).map(({ address }) => address)
      network.partition([leader.address], random.chance(0.5) ? followers : [random.pick(followers)])
      await simulation.pass(random.between(10, CUT_MS_MAX))
      network.heal()
      await simulation.pass(random.between(HEALED_MS_MIN, 2 * HEALED_MS_MIN))
    }
    assert.equal(simulation.leader, leader)
    assert.equal(counts.elections, elections)
  }))
