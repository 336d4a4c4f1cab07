// @tier long
// Three members do the same jobs round after round, without a restart. Once their caches are full, they must not grow.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  type Scope,
  type ServerProgram,
  count,
  eventually,
  makeTempDir,
  ourServer,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addUser } from '../auth/users.ts'
import { SOON_MS, isOurs } from '../common/cluster-faults.ts'
import { oracle, skipWithoutOracle } from '../common/oracle.ts'
import * as jobs from './slopes-jobs.ts'
import { type Levels, PRELOAD, filesOf, isSnapFile, levelsOf, metricLines, valueIn } from './slopes-levels.ts'

const { AuthService, KVService, LeaseService } = etcdserverpb

/** For each member. The other jobs run at least once. */
const PER_ROUND = { connections: 25, leases: 100, users: 4, reloads: 5 }
/** The first stage fills the caches. All are equally long, because some arrays keep the largest capacity that they have needed. */
const ROUNDS_PER_STAGE = 15
const MEASURED_STAGES = count({ ci: 1, local: 1 })

/** From the first stage to the last. One descriptor, thread, file or line per round would exceed its bound. */
const GROWTH_MAX: Levels = {
  // V8 still adds type feedback. The password cache, the v2 event history and the load history are not yet full.
  heapKiB: 512 + 256 * MEASURED_STAGES,
  buffersKiB: 1536, // moves up and down by 1 MiB, the size of a chunk of `RowArena`
  anonymousKiB: 32 * 1024, // includes the heap of a scrub's thread, and pages that are partly free
  // On a busy machine, every sample may include a scrub's thread.
  descriptors: 8,
  threads: 1,
  mappings: 50,
  fileMappings: 2,
  files: 2,
  metricLines: 12, // each kind of garbage collection adds nine when it first runs
}
const LINES_PER_REMOVED_MEMBER_MAX = 58

const SNAPSHOT_COUNT = 300
const SNAP_FILES_MAX = 5

/** After it has sent a snapshot, a member does not truncate its log for this long. */
const KEEP_LOG_MS = 30_000
/** `LeaseHolders` has two generations of this size. */
const LEASE_HOLDERS = 10_000

/** How often a job runs in a round, and the series that counts it. */
const CLIENT_JOBS = [
  ['connections', PER_ROUND.connections, 'started_total{grpc_method="Watch"'],
  ['watchers', PER_ROUND.connections * jobs.WATCHERS_PER_CONNECTION, 'mvcc_events_total'],
  ['leases', PER_ROUND.leases, '"OK",grpc_method="LeaseGrant"'],
  ['users', PER_ROUND.users, '"OK",grpc_method="UserDelete"'],
  ['snapshots for clients', 1, '"OK",grpc_method="Snapshot"'],
] as const

const kinds = Object.keys(GROWTH_MAX) as (keyof Levels)[]
const skip = !isOurs || process.platform !== 'linux'

void test('members that repeat the jobs of a year', { skip }, async (t) => {
  const cluster = await startCluster(t, ourServer(), '--scrub-interval=1s')
  const members = [...cluster.members]
  const leader = cluster.member('m1')
  await addUser(leader.grpc, 'root', 'root')
  await leader.grpc.call(AuthService.AuthEnable, {})

  const removed: ClusterMember[] = []
  const runStage = async (): Promise<Levels[]> => {
    await repeat(ROUNDS_PER_STAGE, async () => {
      for (const member of members) await serveClients(member)
      await repeat(PER_ROUND.reloads, () => jobs.renewCertificate(members))
      await jobs.compact(leader)
      await Promise.all(members.map(jobs.defragment))
      removed.push(await repairAndReplace(cluster))
    })
    await settle(members)
    return Promise.all(members.map((member) => levelsOf(member, removed)))
  }
  const stages = await repeat(1 + MEASURED_STAGES, runStage)
  const [warm, old] = [stages[0]!, stages.at(-1)!]

  for (const [i, member] of members.entries()) {
    await t.test(`${member.name} has run every job in one process`, async (t) => {
      t.diagnostic(await checkJobs(member, removed.length))
    })
    await t.test(`${member.name} stays level`, (t) => {
      t.diagnostic(
        kinds.map((kind) => `${kind} ${stages.map((levels) => levels[i]![kind]).join(' → ')}`).join(', '),
      )
      assert.deepEqual(leaks(warm[i]!, old[i]!), [])
    })
  }

  await t.test(`a removed member leaves at most ${LINES_PER_REMOVED_MEMBER_MAX} metric lines`, async (t) => {
    const lines = await linesAbout(removed, members)
    t.diagnostic(`${Math.min(...lines)} to ${Math.max(...lines)} lines`)
    assert.ok(Math.max(...lines) <= LINES_PER_REMOVED_MEMBER_MAX)
  })

  await t.test('planted leaks are caught', async (t) => {
    leader.server.signal('SIGALRM')
    await repeat(ROUNDS_PER_STAGE, async () => {
      await repeat(MEASURED_STAGES, () =>
        concurrently(PER_ROUND.connections, () => jobs.connectAndWatch(leader)),
      )
      await jobs.renewCertificate(members)
      await jobs.compact(leader)
    })
    await settle(members)
    const found = leaks(old[0]!, await levelsOf(leader, removed)).join('; ')
    t.diagnostic(found)
    // A preload cannot reach the metrics.
    for (const kind of kinds) if (kind !== 'metricLines') assert.ok(found.includes(`${kind} grew`), kind)
  })
})

void test('a removed member leaves metric lines in etcd 3.7 too', { skip: skipWithoutOracle }, async (t) => {
  const cluster = await startCluster(t, oracle)
  const leader = cluster.member('m1')
  await concurrently(500, (i) => jobs.useLease(leader, i)) // so that a new member needs a snapshot
  const fourth = await jobs.addVoter(cluster)
  // etcd creates a series only when it has a value for it.
  const probes = `round_trip_time_seconds_count{To="${fourth.idHex}"`
  for (const member of cluster.members.slice(0, 3))
    await eventually('a probe', SOON_MS, async () => valueIn(await metricLines(member), probes) > 0)
  await fourth.kill()
  await cluster.remove(fourth)
  await cluster.settled()
  const lines = await linesAbout([fourth], cluster.members)
  t.diagnostic(`${lines.join(', ')} lines`)
  assert.ok(Math.min(...lines) > 0)
})

/** Three members with mutual TLS and authentication. The first leads, and the election timeout keeps it so on a busy machine. */
async function startCluster(
  scope: Scope,
  program: ServerProgram,
  ...moreFlags: string[]
): Promise<ClusterProcess> {
  const flags = [
    QUICK_PASSWORDS,
    '--election-timeout=5000',
    '--strict-reconfig-check=false',
    `--snapshot-count=${SNAPSHOT_COUNT}`,
    `--snapshot-catchup-entries=${SNAPSHOT_COUNT}`,
    `--max-snapshots=${SNAP_FILES_MAX}`,
    '--auth-token-ttl=3',
    ...moreFlags,
  ]
  const tls = jobs.writeTlsFiles(makeTempDir(scope, 'tls'))
  const cluster = await ClusterProcess.start(scope, { size: 1, program, flags, tls, env: PRELOAD })
  await repeat(2, () => cluster.join())
  return cluster
}

/** Checks the member's counters in each round, because a repair resets them. */
async function serveClients(member: ClusterMember): Promise<void> {
  const before = await metricLines(member)
  await concurrently(PER_ROUND.connections, () => jobs.connectAndWatch(member))
  await concurrently(PER_ROUND.leases, (i) => jobs.useLease(member, i))
  await repeat(PER_ROUND.users, () => jobs.useAccount(member))
  await jobs.saveSnapshot(member)
  const after = await metricLines(member)
  for (const [job, times, series] of CLIENT_JOBS)
    assert.equal(valueIn(after, series) - valueIn(before, series), times, `${job} of ${member.name}`)
}

/**
 * A repair discards state, and any leak in it, so the first member has none. The third closes and reopens within its process.
 * The second is repaired while it runs, because a fourth voter has failed and the quorum needs it.
 *
 * @returns the fourth, which is removed, and replaced in the next round
 */
async function repairAndReplace(cluster: ClusterProcess): Promise<ClusterMember> {
  await jobs.corruptAndRepair(cluster.member('m3'))
  const fourth = await jobs.addVoter(cluster)
  await fourth.kill()
  fourth.wipe()
  await jobs.corruptAndRepair(cluster.member('m2'))
  await cluster.remove(fourth)
  return fourth
}

/** Brings the bounded caches into the same state before each measurement. */
async function settle(members: readonly ClusterMember[]): Promise<void> {
  const leader = members[0]!
  const put = (bytes: number) =>
    leader.grpc.call(KVService.Put, { key: Buffer.from('filler'), value: Buffer.alloc(bytes) })
  const isLogReleased = sleep(KEEP_LOG_MS) // no log line or metric reports it
  await repeat(200, () => put(16_384)) // the log keeps 2 MiB of its chunks for reuse
  for (const member of members) {
    const granted = member.name === 'm3' ? 0 : ROUNDS_PER_STAGE * PER_ROUND.leases // m3 has just reopened
    await jobs.renewLate(member, 2 * LEASE_HOLDERS - granted)
  }
  await eventually(
    'the last lease to expire',
    SOON_MS,
    async () => (await leader.grpc.call(LeaseService.LeaseLeases, {})).leases.length === 0,
  )
  await eventually('a purge', SOON_MS, () =>
    members.every((member) => filesOf(member).filter(isSnapFile).length <= SNAP_FILES_MAX),
  )
  await isLogReleased
  await repeat(3 * SNAPSHOT_COUNT, () => put(0))
  await jobs.compact(leader)
}

/** @returns how often the member has run each job */
async function checkJobs(member: ClusterMember, rounds: number): Promise<string> {
  const { name, server } = member
  const logged = (text: string): number => server.log.lines.filter((line) => line.includes(text)).length
  assert.equal(logged('starting an etcd server'), 1)
  const counts = CLIENT_JOBS.map(([job, times]) => `${times * rounds} ${job}`)
  for (const [job, timesMin, done] of [
    // Both listeners and the peer client log each reload.
    ['certificate reloads', PER_ROUND.reloads, logged('use the new TLS files') / 3],
    ['scrubs', 1, valueIn(await metricLines(member), 'scrubs_total')],
    ['Raft snapshots', 1, logged('"saved snapshot"')],
    ['defragmentations', 1, logged('finished defragment')],
    ['replaced members', 1, logged('"removed member"')],
    ['repairs', Number(name !== 'm1'), logged('repaired the database')],
  ] as const) {
    assert.ok(done >= timesMin * rounds, `only ${done} ${job} in ${rounds} rounds`)
    counts.push(`${done} ${job}`)
  }
  const reopened = logged('restarting local member')
  assert.equal(reopened > 0, name === 'm3')
  return `${counts.join(', ')}, of which ${reopened} reopened the member`
}

function leaks(before: Levels, after: Levels): string[] {
  return kinds
    .filter((kind) => after[kind] - before[kind] > GROWTH_MAX[kind])
    .map((kind) => `${kind} grew from ${before[kind]} to ${after[kind]}, by more than ${GROWTH_MAX[kind]}`)
}

/** How many metric lines each of `members` has about each of `removed`. */
async function linesAbout(
  removed: readonly ClusterMember[],
  members: readonly ClusterMember[],
): Promise<number[]> {
  const pages = await Promise.all(members.map(metricLines))
  return pages.flatMap((lines) =>
    removed.map(({ idHex }) => lines.filter((line) => line.includes(idHex)).length),
  )
}

async function repeat<Result>(times: number, job: () => Promise<Result>): Promise<Result[]> {
  const results: Result[] = []
  while (results.length < times) results.push(await job())
  return results
}

function concurrently(times: number, job: (i: number) => Promise<void>): Promise<unknown> {
  return Promise.all(Array.from({ length: times }, (_, i) => job(i)))
}
