// @tier long
// Power failures of real file systems: no acknowledged write is lost, and everything starts again without an operator.
import assert from 'node:assert/strict'
import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  ClusterProcess,
  GrpcClient,
  ServerProcess,
  WriteLoad,
  cleanEnvironment,
  eventually,
  findProgram,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourServer,
  ourUtlCommand,
  reservePort,
  skipWithout,
} from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { CallTracer } from './call-tracer.ts'
import { MIB, SmallDisk, type WrittenBack } from './small-disk.ts'

const skip =
  skipWithout(findProgram('xfs_io'), 'xfs_io') ??
  skipWithout(findProgram('strace'), 'strace') ??
  (spawnSync('strace', ['true']).status === 0 ? undefined : 'strace may not trace processes here')

const onlyNames: WrittenBack = () => false
const metaPages: WrittenBack = (page) => page < 2
const oddPages: WrittenBack = (page) => page % 2 === 1

function onEachFileSystem(
  title: string,
  diskCount: number,
  run: (t: TestContext, ...disks: SmallDisk[]) => Promise<void>,
): void {
  for (const type of ['ext4', 'xfs'] as const) {
    void test(`${type}: ${title}`, { skip }, async (t) => {
      const disks = Array.from({ length: diskCount }, () => SmallDisk.mount(t, type, 512 * MIB))
      if (disks.every((disk) => disk !== undefined)) await run(t, ...disks)
    })
  }
}

/** Traces the later starts of `server`. */
function trace(t: TestContext, server: ServerProcess): CallTracer {
  const tracer = new CallTracer(t)
  server.program = { ...ourServer(), command: tracer.traced(ourServer().command) }
  return tracer
}

function startLoad(t: TestContext, server: ServerProcess): WriteLoad {
  return WriteLoad.start(t, { endpoints: () => [server.endpoint], writers: 3 })
}

async function readAll(server: ServerProcess, revision = 0): Promise<etcdserverpb.RangeResponse> {
  const client = new GrpcClient(server.endpoint)
  const request = { key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), revision: BigInt(revision) }
  return client.call(etcdserverpb.KVService.Range, request).finally(() => client.close())
}

/** Cuts the power of a first start before each call that matches, and finally once the member serves. */
async function cutFirstStarts(
  t: TestContext,
  server: ServerProcess,
  calls: RegExp,
  cut: () => void,
): Promise<void> {
  for (let nth = 1; ; nth++) {
    const call = await Promise.race([trace(t, server).before(calls, nth), server.start()])
    await server.kill()
    cut()
    server.program = ourServer()
    await assert.doesNotReject(server.start(), `after a cut before ${call ?? 'the first request'}`)
    await readAll(server)
    await server.kill()
    if (call === undefined) return assert.ok(nth > 1, `no call matches ${calls}`)
    rmSync(server.dataDir, { recursive: true })
  }
}

onEachFileSystem('a cut refuses any other file system', 2, async (t, disk, other) => {
  execFileSync('mount', ['--bind', other.path, disk.path])
  freeAfter(t, () => void execFileSync('umount', [disk.path]))
  assert.throws(() => disk.cutPower(), /is not the mount of/)
})

// The control: without it, the other tests would also pass if a cut lost nothing.
onEachFileSystem('--unsafe-no-fsync loses acknowledged writes', 1, async (t, disk) => {
  const server = await ServerProcess.start(t, { dataDir: join(disk.path, 'data') })
  server.flags = ['--unsafe-no-fsync']
  await server.restart()
  const load = startLoad(t, server)
  await load.progress(20)
  await load.stop()
  const { header } = await readAll(server)
  await server.kill()
  disk.cutPower()
  await server.start()
  assert.ok((await readAll(server)).header!.revision < header!.revision)
  await assert.rejects(load.check(server.endpoint), /the store went back from revision/)
})

onEachFileSystem('a member starts after a cut while it creates its database', 1, async (t, disk) => {
  const server = await ServerProcess.create(t, { dataDir: join(disk.path, 'data') })
  await cutFirstStarts(t, server, /member\/snap/, () => disk.cutPower(metaPages))
})

onEachFileSystem('a member starts after a cut while it sets up --auto-tls', 1, async (t, disk) => {
  const server = await ServerProcess.create(t, { dataDir: join(disk.path, 'data') })
  server.flags = [
    '--auto-tls',
    `--listen-client-urls=${server.clientUrl},https://127.0.0.1:${await reservePort(t)}`,
  ]
  await cutFirstStarts(t, server, /\.pem/, () => disk.cutPower(onlyNames))
})

onEachFileSystem('no write is lost with --wal-dir on another disk', 2, async (t, data, wal) => {
  const server = await ServerProcess.create(t, {
    dataDir: join(data.path, 'new/data'),
    flags: [`--wal-dir=${wal.path}/new/wal`, '--snapshot-count=20', '--max-snapshots=1'],
  })
  const load = startLoad(t, server)
  for (const [calls, nth, writtenBack] of [
    [/rename.*\.wal/, 1, onlyNames],
    [/\.wal/, 10, undefined],
    [/\.wal/, 10, oddPages],
    [/snap\/db/, 3, oddPages],
    [/snap\/db/, 3, metaPages],
    [/sync.*\.snap/, 1, onlyNames],
    [/rename.*\.snap/, 2, undefined],
  ] as const) {
    const reached = trace(t, server).before(calls, nth)
    await Promise.race([reached, server.start().then(() => reached)])
    await server.kill()
    for (const disk of [data, wal]) disk.cutPower(writtenBack)
  }
  server.program = ourServer()
  await server.start()
  await load.progress(10)
  await load.stop()
  await load.check(server.endpoint)
})

onEachFileSystem('membership changes survive a cut of all members', 3, async (t, ...disks) => {
  const unused = [...disks]
  const cluster = await ClusterProcess.start(t, {
    size: 2,
    flags: () => [`--data-dir=${unused.pop()!.path}/data`, '--strict-reconfig-check=false'],
  })
  const load = WriteLoad.start(t, { endpoints: () => cluster.endpoints, writers: 3 })
  const cutAll = async (writtenBack?: WrittenBack): Promise<void> => {
    await cluster.kill()
    for (const disk of disks) disk.cutPower(writtenBack)
    for (const { server } of cluster.members) server.program = ourServer()
    const [voters, learners] = [true, false].map((isVoter) =>
      cluster.members.filter((member) => member.isVoter === isVoter),
    )
    // As in etcd, a member that has no WAL yet needs a running cluster to join.
    for (const group of [voters!, learners!]) await Promise.all(group.map((member) => member.start()))
    await load.progress(10)
    const { members } = await cluster.call(etcdserverpb.ClusterService.MemberList, { linearizable: true })
    assert.deepEqual(
      new Map(members.map(({ ID, isLearner }) => [ID, !isLearner])),
      new Map(cluster.members.map(({ id, isVoter }) => [id, isVoter])),
    )
  }
  await load.progress(10)
  const learner = await cluster.announce({ learner: true })
  await Promise.race([trace(t, learner.server).before(/sync.*\.wal/, 2), learner.start()])
  await cutAll(oddPages)
  await cluster.promote(learner)
  await cutAll()
  await cluster.remove(await cluster.leader())
  await cutAll(onlyNames)
  await load.stop()
  for (const endpoint of cluster.endpoints) await load.check(endpoint)
  await cluster.assertEqualHashes()
})

onEachFileSystem('a continuous backup restores after a cut at a new change file', 1, async (t, disk) => {
  const source = await ServerProcess.start(t)
  const load = startLoad(t, source)
  const env = cleanEnvironment()
  const directory = join(disk.path, 'backups')
  // The second backup continues in what the first cut has left.
  for (const calls of [/rename.*\.db/, /fsync.*backups>/]) {
    const tracer = new CallTracer(t)
    const metrics = join(makeTempDir(t, 'metrics'), 'backup.prom')
    const flags = [`--endpoints=${source.endpoint}`, '--every=2s', `--metrics-file=${metrics}`]
    const [strace, ...args] = tracer.traced([...ourCtlCommand(), 'snapshot', 'save', ...flags, directory])
    const backup = spawn(strace!, args, { env, stdio: 'ignore' })
    const exited = once(backup, 'exit')
    freeAfter(t, () => void backup.kill('SIGKILL'))
    await load.progress(50)
    const { header } = await readAll(source)
    const nowSeconds = Date.now() / 1000
    await eventually('the backup to report these writes as saved', SOON_MS, async () => {
      const text = existsSync(metrics) ? readFileSync(metrics, 'utf8') : ''
      return Number(/^etcd_backup_restorable\S+ (\S+)/m.exec(text)?.[1]) > nowSeconds || undefined
    })
    await Promise.race([tracer.before(calls, 1), exited])
    backup.kill('SIGKILL')
    assert.deepEqual(await exited, [null, 'SIGKILL'])
    disk.cutPower(onlyNames)

    const restored = await ServerProcess.create(t, { dataDir: join(disk.path, 'restored') })
    const identity = restored
      .arguments()
      .filter((flag) => /^--(name|data-dir|initial-(?!cluster-state))/.test(flag))
    const [node, ...etcdutl] = ourUtlCommand()
    execFileSync(node!, [...etcdutl, 'snapshot', 'restore', directory, ...identity], { env, stdio: 'pipe' })
    // A restore that has reported success is durable too.
    disk.cutPower()
    await restored.start()
    const { kvs } = await readAll(restored)
    const revision = Math.max(...kvs.map((kv) => kv.modRevision))
    assert.ok(revision >= header!.revision)
    assert.deepEqual(kvs, (await readAll(source, revision)).kvs)
    await restored.kill()
    rmSync(restored.dataDir, { recursive: true })
  }
})
