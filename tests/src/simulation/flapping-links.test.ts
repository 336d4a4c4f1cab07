/** Links between the members of a simulated cluster fail and recover again and again. */
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { MessageType } from '@etcd-ts/raft'
import { firstSeed, trace, underSeed } from '@etcd-ts/testkit'
import { SimCluster } from './sim-cluster.ts'

const { MsgHeartbeat, MsgHeartbeatResp, MsgPreVote, MsgTimeoutNow } = MessageType

const FLAPS = 100
const flags = ['--pre-vote=true', '--election-timeout=1000']
/** The election timeout is ten ticks, and the first may come right after a message. */
const SILENCE_MS_MIN = 900
/** Well below an election timeout, after which a leader that is cut off is given up. */
const CUT_MS_MAX = 300
/** TCP sends a lost segment again after 200, 600 and 1,400 ms. The second attempt must find a working link. */
const TCP_RECOVERY_MS = 600

async function start(t: TestContext): Promise<SimCluster> {
  const cluster = new SimCluster(firstSeed, { members: 3, time: {}, flags, trace })
  t.after(() => cluster.close())
  cluster.found()
  await cluster.until('a cluster', () => cluster.isOne())
  return cluster
}

async function flap(cluster: SimCluster, healedMsMin: number): Promise<void> {
  const { random, network } = cluster
  for (let i = 0; i < FLAPS; i++) {
    await cluster.until('a leader', () => cluster.leader !== undefined)
    const leader = cluster.leader!
    // All links of the leader, or the one to a single follower.
    const followers = cluster.nodes.filter((node) => node !== leader).map(({ address }) => address)
    network.partition([leader.address], random.chance(0.5) ? followers : [random.pick(followers)])
    await cluster.pass(random.between(10, CUT_MS_MAX))
    network.heal()
    await cluster.pass(healedMsMin + random.between(0, 120))
  }
}

void test(`links that fail ${FLAPS} times for a moment cause no election if TCP recovers in between (seed ${firstSeed})`, (t) =>
  underSeed(firstSeed, async () => {
    const cluster = await start(t)
    const before = [cluster.leader!.name, cluster.counts.elections]
    await flap(cluster, TCP_RECOVERY_MS)
    assert.deepEqual([cluster.leader?.name, cluster.counts.elections], before)
  }))

void test(`if links fail again before TCP has recovered, an election starts only after a timeout of silence (seed ${firstSeed})`, (t) =>
  underSeed(firstSeed, async () => {
    const cluster = await start(t)
    const { clock } = cluster
    const silencesMs: number[] = []
    for (const { loop, parts } of cluster.nodes) {
      const [receive, send] = [loop.receive.bind(loop), parts.transport.send.bind(parts.transport)]
      let heardMs = 0
      loop.receive = (message) => {
        if ((message.type === MsgHeartbeat || message.type === MsgHeartbeatResp) && message.term >= loop.term)
          heardMs = clock.monotonicMs()
        return receive(message)
      }
      parts.transport.send = (messages) => {
        // A leader that hears from no follower steps down, and names a successor.
        if (messages.some(({ type }) => type === MsgPreVote || type === MsgTimeoutNow))
          silencesMs.push(clock.monotonicMs() - heardMs)
        send(messages)
      }
    }
    await flap(cluster, 120)
    t.diagnostic(`${cluster.counts.elections - 1} elections; campaigns after ${silencesMs.join(', ')} ms`)
    assert.ok(Math.min(...silencesMs) >= SILENCE_MS_MIN)
    await cluster.rejoin()
  }))
