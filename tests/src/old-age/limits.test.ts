// @tier long
// JavaScript's bit operators and typed arrays silently truncate to 32 bits, which no test of a young cluster can notice.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Client, type EtcdError } from '@etcd-ts/client'
import {
  type ClusterMember,
  ClusterProcess,
  type ServerProgram,
  eventually,
  findEtcd,
  freeAfter,
  makeTempDir,
  ourUtlCommand,
  skipWithout,
  toBytes,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { startProxy } from '../common/proxies.ts'
import { runTool, runWell } from '../ctl/run-tool.ts'
import { RunningCtl } from '../ctl/running-ctl.ts'
import { createAgedMembers, raiseTransactionId, transactionIdOf } from './aged-files.ts'
import { AgedLoad, KEY, WRITE_INTERVAL_MS } from './aged-load.ts'
import { agedPrograms } from './aged-programs.ts'

const { KVService, LeaseService, MaintenanceService } = etcdserverpb
const etcd37 = findEtcd('3.7')
const skip = skipWithout(etcd37, 'etcd 3.7') ?? false

/** The distances from the limit at the start. They allow five minutes for the first round. */
const START = {
  uptimeMs: 300_000,
  writes: 300_000 / WRITE_INTERVAL_MS,
  terms: 30,
  commits: 10_000,
  streams: 1e6,
}
/** The distances to which the counters skip before the crossing, if more load would not get them there soon. */
const APPROACH = { uptimeMs: 15_000, commits: 30, streams: 20 }
/** A member keeps this many entries before its latest snapshot. */
const CATCH_UP_ENTRIES = 5000
const HOUR_SECONDS = 3600

type Scene = Awaited<ReturnType<typeof startBelow>>

for (const bits of [31, 32]) {
  void test(
    `a cluster with etcd 3.7, a proxy, a backup and clients crosses 2^${bits}`,
    { skip },
    async (t) => {
      const scene = await startBelow(t, 2 ** bits)
      await operate(scene, 'below')
      await cross(scene)
      await operate(scene, 'above')
    },
  )
}

async function startBelow(t: TestContext, limit: number) {
  const { age, server, etcdctl, Etcd } = agedPrograms(t)
  age.set({ uptimeMs: limit - START.uptimeMs, streamsLeft: START.streams })
  const flags = ['--strict-reconfig-check=false', '--snapshot-count=500']
  const cluster = await ClusterProcess.create(t, {
    programs: [etcd37!.server, server, server],
    // A defragmentation resets the transaction ID, and a repair would hide a fault.
    flags: (program) =>
      program === server ? [...flags, '--auto-defrag=false', '--auto-repair=false'] : flags,
  })
  const [etcd, ...ours] = cluster.members as [ClusterMember, ClusterMember, ClusterMember]
  const first = limit - START.writes
  const pair = { key: toBytes(KEY), createRevision: 1, modRevision: first, version: first }
  await createAgedMembers(t, cluster, { index: first, term: limit - START.terms }, pair)
  await cluster.start()
  for (const member of ours) await restartAtTransaction(member, limit - START.commits)

  const endpoints = `--endpoints=${cluster.endpoints.join()}`
  const proxy = await startProxy(t, server, ['grpc-proxy', 'start', endpoints])
  const backupDir = makeTempDir(t, 'backup')
  const backup = new RunningCtl(t, etcdctl, [endpoints, 'snapshot', 'save', '--every=1h', backupDir])
  const connect = (targets: string[]) => {
    // Without pings, only its health checks can take a client away from a paused member.
    const client = new Etcd({
      endpoints: targets,
      timeoutMs: SOON_MS,
      keepalive: { intervalMs: 1e9, timeoutMs: 1e9 },
    })
    freeAfter(t, () => client.close())
    return client
  }
  const client = connect(cluster.endpoints)
  const load = new AgedLoad(t, first, {
    writers: [client, connect([proxy.address])],
    watcher: connect(cluster.endpoints),
    watched: [...cluster.endpoints, proxy.address],
  })
  return {
    t,
    limit,
    age,
    etcdctl,
    cluster,
    etcd,
    ours,
    proxy,
    backup,
    backupDir,
    client,
    load,
    compacted: first,
  }
}

/** One round of operations, under load. */
async function operate(scene: Scene, side: 'below' | 'above'): Promise<void> {
  const { t, cluster, etcd, ours, load } = scene
  await assertCounters(scene, side)
  // This comes first, while the watches are still on the connections whose stream IDs have run out.
  for (const member of cluster.members) {
    member.pause()
    await load.progress(member.endpoint)
    member.resume()
  }
  await cluster.moveLeader(ours[0])
  await ours[0].kill()
  await load.progress(ours[0].endpoint)
  await ours[0].start()
  load.replay(scene.compacted + 1)
  await expireLease(scene, 2)
  await restore(scene)
  await compact(scene)
  await joinBySnapshot(scene, ours[0], ours[0].program)
  await joinBySnapshot(scene, ours[1], etcd.program)
  await joinBySnapshot(scene, etcd, ours[0].program)
  t.diagnostic(`${side}: ${await assertCounters(scene, side)}`)
  // This comes last, because the new file starts with a low transaction ID.
  for (const { grpc } of cluster.members)
    await grpc.call(MaintenanceService.Defragment, {}, { timeoutMs: SOON_MS })
  await assertHashes(scene, cluster.members, await load.progress())
  const events = await load.checkEvents()
  t.diagnostic(
    `so far ${load.acknowledged.size} of ${load.sent} writes acknowledged, ${events} events equal to etcd's`,
  )
}

/** Every counter passes the limit by its own increments, while the clients write and watch. */
async function cross(scene: Scene): Promise<void> {
  const { limit, age, cluster, ours, load } = scene
  const reach = (name: 'uptimeMs' | 'transactionId', value: number) =>
    eventually(`${name} ${value}`, SOON_MS, async () => Math.min(...(await countersOf(scene))[name]) > value)
  assert.ok(Math.max(...Object.values(await countersOf(scene)).flat()) < limit, 'a counter has crossed early')
  for (const member of ours) {
    await restartAtTransaction(member, limit - APPROACH.commits)
    assert.ok(transactionIdOf(member.server.dataDir) < limit, 'the restart has used up the transaction IDs')
  }
  await load.progress()
  age.set({ uptimeMs: limit - APPROACH.uptimeMs, streamsLeft: APPROACH.streams })
  await reach('uptimeMs', limit - APPROACH.uptimeMs)
  // The lease spans the crossing of the uptime. The writes go far enough for the log to be compacted beyond the limit.
  await Promise.all([expireLease(scene, APPROACH.uptimeMs / 1000), load.rushTo(limit + CATCH_UP_ENTRIES)])
  await reach('uptimeMs', limit)
  await reach('transactionId', limit)
  await eventually('stream IDs to run out', SOON_MS, () => !exhaustedConnections(scene).includes(0))
  for (let i = 0; (await countersOf(scene)).term.some((term) => term <= limit); i++) {
    await cluster.moveLeader(cluster.members[i % 3]!)
    await load.progress()
  }
}

async function restartAtTransaction(member: ClusterMember, transactionId: number): Promise<void> {
  await member.stop()
  raiseTransactionId(member.server.dataDir, transactionId)
  await member.start()
}

/** Each counter, in every process that has it. */
async function countersOf({ cluster, ours, age, proxy, backup }: Scene) {
  const pairs = await Promise.all(cluster.members.map(readKey))
  const statuses = await Promise.all(cluster.members.map((member) => member.status()))
  const pids = [...ours.map(({ server }) => server), proxy, backup, process].map(({ pid }) => pid)
  return {
    revision: statuses.map(({ header }) => header!.revision),
    index: statuses.map(({ raftAppliedIndex }) => raftAppliedIndex),
    term: statuses.map(({ raftTerm }) => raftTerm),
    version: pairs.map(({ version }) => version),
    transactionId: ours.map(({ server }) => transactionIdOf(server.dataDir)),
    uptimeMs: pids.map((pid) => age.reportOf(pid).uptimeMs),
  }
}

/** Stream IDs end at 2^31 - 1, whatever the limit of the other counters. */
function exhaustedConnections({ age, proxy, backup }: Scene): number[] {
  return [proxy, backup, process].map(({ pid }) => age.reportOf(pid).exhaustedConnections)
}

/** @returns their distances from the limit, as text */
async function assertCounters(scene: Scene, side: 'below' | 'above'): Promise<string> {
  await backedUp(scene)
  const sideOf = (value: number) =>
    value >= scene.limit ? 'above' : value > scene.limit / 2 ? 'below' : 'reset'
  const exhausted = exhaustedConnections(scene)
  const texts = [`connections out of stream IDs ${exhausted.join()}`]
  for (const count of exhausted) assert.equal(count === 0 ? 'below' : 'above', side, texts[0])
  for (const [name, values] of Object.entries(await countersOf(scene))) {
    for (const value of values) assert.equal(sideOf(value), side, `${name} ${value}`)
    texts.push(`${name} ${values.map((value) => value - scene.limit).join()}`)
  }
  return texts.join('; ')
}

/** Under our leader, a lease with this TTL expires, and one for an hour can be renewed. */
async function expireLease({ t, cluster, ours, client }: Scene, ttl: number): Promise<void> {
  await cluster.moveLeader(ours[0])
  const long = await client.lease(HOUR_SECONDS)
  const short = await cluster.call(LeaseService.LeaseGrant, { TTL: BigInt(ttl) })
  await eventually('the lease to expire', SOON_MS, async () => !(await client.timeToLive(short.ID)))
  const renewer = Client.create({ endpoints: cluster.endpoints })
  freeAfter(t, () => renewer.close())
  await eventually('a renewal', SOON_MS, () => renewer.lease.keepAliveOnce(long.id).catch(() => undefined))
  const left = (await client.timeToLive(long.id))?.left ?? 0
  assert.ok(Math.abs(left - HOUR_SECONDS) < HOUR_SECONDS / 2, `a lease for an hour has ${left} s left`)
  long.signal.throwIfAborted()
}

/** Waits for a new revision that the watchers and the backup have. */
async function backedUp({ load, backup, backupDir }: Scene): Promise<number> {
  const revision = await load.progress()
  await eventually(`${revision} in the backup`, SOON_MS, async () => {
    assert.ok(backup.running && !backup.stderr.includes('"level":"error"'), backup.stderr)
    const { code, stdout } = await runTool(ourUtlCommand(), 'snapshot', 'status', backupDir, '-w', 'json')
    return code === 0 && (JSON.parse(stdout) as { revision: number }).revision >= revision
  })
  return revision
}

/** Restores the continuous backup for our server, and a snapshot of our member for etcd. */
async function restore(scene: Scene): Promise<void> {
  const { t, etcdctl, etcd, ours, backupDir } = scene
  const revision = await backedUp(scene)
  const snapshot = join(makeTempDir(t, 'snapshot'), 'db')
  await runWell(etcdctl, `--endpoints=${ours[0].endpoint}`, 'snapshot', 'save', snapshot)
  for (const { program, source } of [
    { program: ours[0].program, source: [backupDir, `--rev=${revision}`] },
    { program: etcd.program, source: [snapshot] },
  ]) {
    const restored = await ClusterProcess.create(t, { size: 1, program })
    const flags = restored.members[0]!.server.arguments().filter((flag) =>
      /^--(name|data-dir|initial-(?!cluster-state))/.test(flag),
    )
    await runWell(ourUtlCommand(), 'snapshot', 'restore', '--bump-revision=0', ...source, ...flags)
    await restored.start()
    await assertHashes(scene, restored.members, revision)
    await restored.kill()
  }
}

async function compact(scene: Scene): Promise<void> {
  scene.compacted = await backedUp(scene)
  await assertHashes(scene, scene.ours, scene.compacted)
  // An attempt that is lost in an election may still be applied.
  await eventually('a compaction', SOON_MS, () =>
    scene.client.compact(scene.compacted, { physical: true }).then(
      () => true,
      (error: EtcdError) => error.reason === 'compacted',
    ),
  )
}

/** The log has never had its first entry, so a new member needs a snapshot. */
async function joinBySnapshot(scene: Scene, leader: ClusterMember, program: ServerProgram): Promise<void> {
  const { cluster, load } = scene
  await cluster.moveLeader(leader)
  const member = await cluster.join({ program })
  await member.receivedSnapshot()
  await assertHashes(scene, cluster.members, await load.progress())
  await member.kill()
  await cluster.remove(member)
}

/** Asserts that the members have the same history as etcd up to `revision`. */
async function assertHashes(
  { etcd }: Scene,
  members: readonly ClusterMember[],
  revision: number,
): Promise<void> {
  const hashOf = async (member: ClusterMember) => {
    await readKey(member)
    const { hash, compactRevision } = await member.grpc.call(MaintenanceService.HashKV, {
      revision: BigInt(revision),
    })
    return { hash, compactRevision }
  }
  const expected = await hashOf(etcd)
  for (const member of members)
    assert.deepEqual({ [member.name]: await hashOf(member) }, { [member.name]: expected })
}

/** The read is linearizable, so the member has caught up afterwards. */
function readKey({ name, grpc }: ClusterMember) {
  return eventually(
    `a read at ${name}`,
    SOON_MS,
    async () => (await grpc.call(KVService.Range, { key: toBytes(KEY) })).kvs[0],
  )
}
