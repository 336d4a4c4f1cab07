import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { silentLogger } from '../../common/log/index.ts'
import type { Cluster } from './cluster.ts'
import { ClusterVersionMonitor } from './cluster-version.ts'
import { type Announcement, announcingPeers } from './testing/announcing-peers.ts'
import { sampleCluster, sampleMember } from './testing/sample-cluster.ts'
import { SteppingClock } from './testing/stepping-clock.ts'
import { announcedVersionOf } from '../../common/compat/version.ts'

const TERM = 5
const OURS = 'ts 3.7.4'

interface Options {
  readonly own?: string
  readonly max?: string
  readonly others: readonly Announcement[]
  readonly current?: string
  /** The target of a downgrade that is enabled. */
  readonly target?: string
  /** The last term whose first entry member 1 has applied. It leads in `TERM`. */
  readonly appliedTerm?: number
  readonly rounds?: number
  readonly beforeRound?: (round: number, cluster: Cluster, others: Announcement[]) => void
  readonly fails?: ApiError
}

/**
 * Runs member 1's monitor at the start of a term and for `rounds` more polls.
 *
 * @returns the proposed versions, with `v2` before those in that form
 */
async function proposalsOf(options: Options): Promise<string[]> {
  const { own = '3.7.4', max = '', current, target, appliedTerm = TERM, rounds = 2, fails } = options
  const others = [...options.others]
  const cluster = sampleCluster(sampleMember(1n), ...others.map((_, i) => sampleMember(BigInt(i + 2))))
  if (current !== undefined) cluster.applyVersion(current)
  if (target !== undefined) cluster.downgrade = { enabled: true, targetVersion: target }
  const proposed: string[] = []
  const propose = (form: string, version: string): Promise<never> => {
    proposed.push(form + version)
    if (fails !== undefined) return Promise.reject(fails)
    cluster.applyVersion(version)
    return Promise.resolve(undefined as never)
  }
  const clock = new SteppingClock()
  const controller = new AbortController()
  let round = 0
  clock.onSleep = () => {
    if (++round > rounds) controller.abort()
    else options.beforeRound?.(round, cluster, others)
  }
  const monitor = new ClusterVersionMonitor({
    memberId: 1n,
    serverVersion: own,
    announcedVersion: announcedVersionOf(own, max),
    config: { clusterVersionMax: max },
    cluster,
    clock,
    logger: silentLogger,
    requestTimeoutMs: 7000,
    loop: { leadsIn: (term) => term === TERM },
    peerHttp: announcingPeers(() => others),
    proposer: {
      putV2: (path, value) => propose(path === '/0/version' ? 'v2 ' : path, value),
      proposeAsLeader: (_term, { clusterVersionSet }) => propose('', clusterVersionSet?.ver ?? ''),
    },
  })
  monitor.termStarted(appliedTerm)
  await monitor.run(controller.signal)
  return proposed
}

function endDowngrade(cluster: Cluster): void {
  cluster.downgrade = { enabled: false, targetVersion: '' }
}

const cases: [name: string, options: Options, proposed: string[]][] = [
  ['a new cluster gets 3.5', { others: [OURS, '3.7.4'] }, ['3.5.0']],
  ['the flag asks for more', { max: '3.7.0', others: [OURS], current: '3.5.0' }, ['3.7.0']],
  ['the oldest member decides', { others: ['3.4.23', '3.6.1'] }, ['v2 3.4.0']],
  ['so does the flag of another member', { max: '3.7.0', others: ['ts 3.6.0', OURS] }, ['3.6.0']],
  ['it starts at the minimum while a member is unreachable', { others: ['3.5.1', undefined] }, ['v2 3.0.0']],
  ['etcd 3.7 gets the minimum in the form that it applies', { others: ['3.7.4', undefined] }, ['3.0.0']],
  ['etcd 3.4 comes first', { others: ['3.7.4', '3.4.23'] }, ['v2 3.4.0']],
  ['it waits for an unreachable member', { others: ['3.5.1', undefined], current: '3.0.0' }, []],
  ['it waits for a member with a malformed release', { others: ['3.5.1', 'new'], current: '3.4.0' }, []],
  ['it rises when all members are newer', { others: ['3.6.1', OURS], current: '3.4.0' }, ['3.5.0']],
  ['it keeps what the cluster had', { others: [OURS], current: '3.6.0' }, []],
  ['it does not rise to another major release', { own: '4.0.0', others: ['4.0.0'], current: '3.4.0' }, []],
  ['3.5 falls by one minor release', { others: ['3.4.40', '3.5.40'], current: '3.5.0' }, ['v2 3.4.0']],
  ['and by no more than that', { others: ['3.3.10', '3.5.40'], current: '3.5.0' }, []],
  ['it goes no higher than the flag', { max: '3.4.0', others: ['3.5.1', OURS] }, ['v2 3.4.0']],
  ['3.5 falls to the flag', { max: '3.4.0', others: ['3.5.1'], current: '3.5.0' }, ['v2 3.4.0']],
  ['3.6 does not', { max: '3.5.0', others: [], current: '3.6.0' }, []],
  ['nothing is decided before the log has been replayed', { others: [], appliedTerm: TERM - 1 }, []],
  [
    'a failed update is retried',
    { others: [], rounds: 1, fails: new ApiError('timeout') },
    ['3.5.0', '3.5.0'],
  ],
  ['a downgrade lowers it at once', { others: ['3.7.4'], current: '3.7.0', target: '3.6.0' }, ['3.6.0']],
  ['also to 3.4', { others: [OURS], current: '3.5.0', target: '3.4.0' }, ['v2 3.4.0']],
  ['but not if etcd 3.5 would exit', { others: ['3.5.1'], current: '3.5.0', target: '3.4.0' }, []],
  ['even beside 3.4', { others: ['3.5.1', 'ts 3.4.0'], current: '3.5.0', target: '3.4.0' }, []],
  [
    'it returns after a cancelled downgrade',
    {
      others: [OURS],
      current: '3.7.0',
      target: '3.6.0',
      beforeRound: (round, cluster) => round === 2 && endDowngrade(cluster),
    },
    ['3.6.0', '3.7.0'],
  ],
  [
    'it does not return after a completed one',
    {
      others: ['3.6.1'],
      current: '3.6.0',
      target: '3.6.0',
      rounds: 3,
      beforeRound(round, cluster, others) {
        if (round === 2) endDowngrade(cluster)
        if (round === 3) others[0] = OURS
      },
    },
    [],
  ],
]

for (const [name, options, proposed] of cases)
  void test(`cluster version: ${name}`, async () => assert.deepEqual(await proposalsOf(options), proposed))
