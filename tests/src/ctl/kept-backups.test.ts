// Continuous backup with `etcdctl snapshot save --every`, and point-in-time recovery from it.
import assert from 'node:assert/strict'
import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  ClusterProcess,
  FaultInjector,
  GrpcClient,
  ServerProcess,
  eventually,
  freeAfter,
  makeTempDir,
  ourCtlCommand,
  ourUtlCommand,
  reservePort,
  tier,
} from '@etcd-ts/testkit'
import { ours, real, skipWithoutReal } from '../common/mixed-programs.ts'
import { MEBIBYTE, memoryBytes } from '../common/process-memory.ts'
import { runTool, runWell } from './run-tool.ts'
import { RunningCtl } from './running-ctl.ts'

const { AuthService, KVService, LeaseService, MaintenanceService } = etcdserverpb
const ctl = ourCtlCommand()
const utl = ourUtlCommand()
const SOON_MS = 120_000

interface FolderStatus {
  readonly secondsAtRisk: number
  readonly revision: number
  /** Like 2026-12-20T04:15:00.000Z. */
  readonly time: string
  readonly snapshots: number
}

/** A server, its client, and its backup directory. */
class World {
  readonly folder: string
  readonly server: ServerProcess
  readonly client: GrpcClient
  readonly #t: TestContext

  private constructor(t: TestContext, server: ServerProcess) {
    this.#t = t
    this.server = server
    this.folder = join(makeTempDir(t, 'backups'), 'folder')
    this.client = new GrpcClient(server.endpoint)
    freeAfter(t, () => this.client.close())
  }

  static async start(t: TestContext, program = ours): Promise<World> {
    return new World(t, await ServerProcess.start(t, { program }))
  }

  /** Starts a continuous backup to the directory. */
  keep(...flags: readonly string[]): RunningCtl {
    return this.keepWith([], ...flags)
  }

  /** @param before words that start the program, such as `env` */
  keepWith(before: readonly string[], ...flags: readonly string[]): RunningCtl {
    const words = [
      `--endpoints=${this.server.endpoint}`,
      'snapshot',
      'save',
      '--every=1h',
      ...flags,
      this.folder,
    ]
    return new RunningCtl(this.#t, [...before, ...ctl], words)
  }

  async put(key: string, value: string, lease = 0n): Promise<number> {
    const put = { key: Buffer.from(key), value: Buffer.from(value), lease }
    const { header } = await this.client.call(KVService.Put, put)
    return header?.revision ?? 0
  }

  /** Resolves when everything up to `revision`, and up to `time`, can be restored. */
  saved(revision: number, time = ''): Promise<FolderStatus> {
    return eventually(`revision ${revision} in the folder`, SOON_MS, async () => {
      const { code, stdout } = await runTool(ctl, 'snapshot', 'status', this.folder, '-w', 'json')
      const status = code === 0 ? (JSON.parse(stdout) as FolderStatus) : undefined
      return status !== undefined && status.revision >= revision && status.time >= time ? status : undefined
    })
  }

  /**
   * Restores from the backup directory.
   * @returns the database
   */
  async restore(...flags: readonly string[]): Promise<string> {
    const dataDir = join(makeTempDir(this.#t, 'restored'), 'data')
    await runWell(
      utl,
      'snapshot',
      'restore',
      '--bump-revision=0',
      this.folder,
      `--data-dir=${dataDir}`,
      ...flags,
    )
    return join(dataDir, 'member', 'snap', 'db')
  }

  async assertRestores(revision: number, ...flags: readonly string[]): Promise<void> {
    const [hash] = (await runWell(utl, 'hashkv', await this.restore(...flags))).split(', ')
    const member = await this.client.call(MaintenanceService.HashKV, { revision: BigInt(revision) })
    assert.equal(Number(hash), member.hash, `revision ${revision}`)
  }
}

for (const { title, program, options } of [
  { title: 'this project', program: ours, options: {} },
  { title: 'etcd', program: real, options: { skip: skipWithoutReal, ...tier('long') } },
]) {
  void test(`a folder leads back to any revision and moment of a member of ${title}`, options, async (t) => {
    const world = await World.start(t, program)
    await world.put('before', '1')
    const first = world.keep()
    await first.printed('Snapshot saved at')
    const { ID } = await world.client.call(LeaseService.LeaseGrant, { TTL: 1000n })
    const early = await world.put('a', '1', ID)
    await world.client.call(KVService.Txn, {
      success: [
        { request: { case: 'requestPut', value: { key: Buffer.from('b'), value: Buffer.from('1') } } },
        { request: { case: 'requestDeleteRange', value: { key: Buffer.from('a') } } },
        { request: { case: 'requestPut', value: { key: Buffer.from('c'), value: Buffer.from('1') } } },
      ],
    })
    const middle = await world.put('a', '2')
    await world.saved(middle)
    const time = new Date().toISOString()
    await world.saved(middle, time)
    await first.end('SIGKILL')
    // Earlier programs named files by the second.
    for (const name of readdirSync(world.folder)) {
      renameSync(join(world.folder, name), join(world.folder, name.replace(/\.\d{3}Z/, 'Z')))
    }

    // Changes made while the backup is stopped are saved after its next start.
    for (let i = 0; i < 50; i++) await world.put(`key ${i}`, 'x'.repeat(i * 100))
    const second = world.keep()
    const last = await world.put('a', '3')
    const { secondsAtRisk, snapshots } = await world.saved(last)
    assert.ok(secondsAtRisk < 60, `${secondsAtRisk}`)
    assert.equal(snapshots, 1)

    await world.assertRestores(early, `--rev=${early}`)
    await world.assertRestores(middle, `--time=${time}`)
    await world.assertRestores(last - 20, `--rev=${last - 20}`)
    await world.assertRestores(last)
    assert.equal(await second.end('SIGTERM'), 0, second.stderr)
  })
}

void test('snapshots and compactions cause no warnings', async (t) => {
  const world = await World.start(t)
  await world.put('a', '1')
  await world.client.call(KVService.Compact, { revision: BigInt(await world.put('a', '2')) })
  const metrics = join(makeTempDir(t, 'metrics'), 'etcd.prom')
  const keeper = world.keep(`--metrics-file=${metrics}`, '--command-timeout=60s', '--dial-timeout=60s')
  await keeper.printed('Snapshot saved at')
  await eventually('the first poll', SOON_MS, () => Promise.resolve(existsSync(metrics) || undefined))
  assert.equal(await keeper.end('SIGTERM'), 0)
  assert.equal(keeper.stderr, '')
})

void test(
  'a member that is away, or that is a learner, leaves the snapshot to the next one',
  tier('long'),
  async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 1 })
    const learner = await cluster.join({ learner: true })
    const away = await reservePort(t)
    const endpoints = [`127.0.0.1:${away}`, learner.server.endpoint, cluster.members[0]!.server.endpoint]
    const folder = join(makeTempDir(t, 'backups'), 'folder')
    const words = [`--endpoints=${endpoints.join()}`, 'snapshot', 'save', '--every=1h', folder]
    const program = new RunningCtl(t, ctl, words)
    await program.printed('Snapshot saved at')
  },
)

void test('a partitioned member leaves the snapshot to the next one, even at the same revision', async (t) => {
  const cluster = await ClusterProcess.start(t, { links: true })
  const leader = await cluster.leader()
  const [stale] = await cluster.followers()
  cluster.isolate(stale!)
  await leader.grpc.call(AuthService.RoleAdd, { name: 'later' })
  await eventually('the loss of the leader', SOON_MS, async () => {
    return (await stale!.status()).leader === 0n || undefined
  })
  const folder = join(makeTempDir(t, 'backups'), 'folder')
  const endpoints = `--endpoints=${stale!.endpoint},${cluster.endpoints.join()}`
  const keeper = new RunningCtl(t, ctl, [endpoints, 'snapshot', 'save', '--every=1h', folder])
  await keeper.printed('Snapshot saved at')
  const dataDir = join(makeTempDir(t, 'restored'), 'data')
  await runWell(utl, 'snapshot', 'restore', folder, `--data-dir=${dataDir}`)
  const { endpoint } = await ServerProcess.start(t, { dataDir })
  assert.equal(await runWell(ctl, `--endpoints=${endpoint}`, 'role', 'list'), 'later\n')
})

void test('a key that is restored still ends with its lease', async (t) => {
  const world = await World.start(t)
  const keeper = world.keep()
  await keeper.printed('Snapshot saved at')
  const { ID } = await world.client.call(LeaseService.LeaseGrant, { TTL: 1000n })
  await world.saved(await world.put('key', 'value', ID))
  await world.server.stop()
  const restored = await ServerProcess.create(t, { dataDir: join(await world.restore(), '..', '..', '..') })
  await restored.start()
  const client = new GrpcClient(restored.endpoint)
  freeAfter(t, () => client.close())
  const { grantedTTL, keys } = await client.call(LeaseService.LeaseTimeToLive, { ID, keys: true })
  assert.equal(grantedTTL, 1000n)
  assert.equal(Buffer.from(keys[0] ?? []).toString(), 'key')
})

void test(
  'after a compaction that came first, a new snapshot follows, and the gap is known',
  tier('long'),
  async (t) => {
    const world = await World.start(t)
    const first = world.keep()
    await first.printed('Snapshot saved at')
    const early = await world.put('key', '1')
    await world.saved(early)
    assert.equal(await first.end('SIGTERM'), 0)
    for (let i = 0; i < 5; i++) await world.put('key', `lost ${i}`)
    const revision = await world.put('key', '2')
    await world.client.call(KVService.Compact, { revision: BigInt(revision) })

    const second = world.keep()
    await second.printed('Snapshot saved at')
    assert.match(second.stderr, /"level":"error".*compacted before they could be saved/)
    const last = await world.put('key', '3')
    const { snapshots } = await world.saved(last)
    assert.equal(snapshots, 2)
    await world.assertRestores(last)
    await world.restore(`--rev=${early}`)
    const gap = ['snapshot', 'restore', world.folder, `--rev=${early + 1}`, '--data-dir=/nowhere/data']
    assert.match((await runTool(utl, ...gap)).stderr, /do not cover the changes after revision/)
  },
)

void test('old snapshots go, and the metrics tell how old the newest state is', tier('long'), async (t) => {
  const world = await World.start(t)
  const metrics = join(makeTempDir(t, 'metrics'), 'etcd.prom')
  const keeper = world.keep('--every=1s', '--keep=1s', `--metrics-file=${metrics}`)
  await keeper.printed('Snapshot saved at')
  const [first = ''] = readdirSync(world.folder).filter((name) => name.endsWith('.db'))
  await eventually('the end of the first snapshot', SOON_MS, () =>
    Promise.resolve(readdirSync(world.folder).includes(first) ? undefined : true),
  )
  const revision = await world.put('key', 'value')
  await world.saved(revision)
  await world.assertRestores(revision)
  const { stdout } = await runTool(['cat', metrics])
  const restorable = /^etcd_backup_restorable_timestamp_seconds (\S+)$/m.exec(stdout)?.[1]
  assert.ok(Math.abs(Number(restorable) - Date.now() / 1000) < 60, stdout)
})

void test('a full disk costs one snapshot, and no change', tier('long'), async (t) => {
  const world = await World.start(t)
  const faults = new FaultInjector(t)
  faults.inject({ calls: ['write'], path: 'unfinished', error: 'ENOSPC', times: 1 })
  const environment = Object.entries(faults.environment()).map(([name, value]) => `${name}=${value}`)
  const keeper = world.keepWith(['env', ...environment], '--every=1s')
  await keeper.printed('Snapshot saved at')
  assert.match(keeper.stderr, /"level":"error".*does not count.*snapshot.db: injected fault/)
  faults.inject({ calls: ['write'], path: '\\.changes$', error: 'ENOSPC', times: 2 })
  const revision = await world.put('key', 'value')
  await world.saved(revision)
  await world.assertRestores(revision)
  assert.ok(!readdirSync(world.folder).includes('unfinished') || keeper.running)
})

void test('what does not fit is refused by name', async (t) => {
  const world = await World.start(t)
  const keeper = world.keep()
  await keeper.printed('Snapshot saved at')
  await world.saved(await world.put('key', 'value'))
  const other = await ServerProcess.start(t)
  const file = join(makeTempDir(t, 'file'), 'file')
  writeFileSync(file, 'text')
  const save = (endpoint: string, ...args: readonly string[]) =>
    runTool(ctl, `--endpoints=${endpoint}`, 'snapshot', 'save', ...args)
  const restore = (...args: readonly string[]) =>
    runTool(utl, 'snapshot', 'restore', ...args, '--data-dir=/nowhere/data')

  assert.match((await save(world.server.endpoint, '--every=1h', world.folder)).stderr, /in use by process/)
  await keeper.end('SIGTERM')
  assert.match((await save(other.endpoint, '--every=1h', world.folder)).stderr, /backups of another cluster/)
  assert.match(
    (await save(other.endpoint, '--every=1h', file)).stderr,
    /is a file: --every needs a directory/,
  )
  assert.match((await save(other.endpoint, '--every=1ms', world.folder)).stderr, /--every must be 1s or more/)
  assert.match((await save(other.endpoint, '--keep=1h', file)).stderr, /--keep needs --every/)
  assert.match((await restore(file, '--rev=3')).stderr, /require a directory/)
  assert.match((await restore(world.folder, '--time=yesterday')).stderr, /"yesterday" is not a time/)
  assert.match((await restore(world.folder, '--time=2020-01-01T00:00:00Z')).stderr, /the backups begin at/)
  assert.match((await restore(world.folder, '--rev=999')).stderr, /do not cover the changes after revision/)
  assert.match((await restore(makeTempDir(t, 'empty'))).stderr, /has no complete backup/)
})

const longOnLinux = { skip: process.platform !== 'linux' && 'needs /proc', ...tier('long') }

void test('the backup returns the memory that a snapshot has needed', longOnLinux, async (t) => {
  const world = await World.start(t)
  for (let i = 0; i < 600; i++) await world.put(`key ${i}`, 'x'.repeat(60_000))
  const keeper = world.keep()
  await keeper.printed('Snapshot saved at')
  // It returns to about 50 MiB. The allocator alone would keep much more.
  await eventually('less than 70 MiB in use', SOON_MS, () =>
    Promise.resolve(memoryBytes(keeper.pid, 'anonymous')! < 70 * MEBIBYTE || undefined),
  )
})

void test('the backup saves the deletion of 500,000 keys within 256 MiB', longOnLinux, async (t) => {
  const world = await World.start(t)
  const keeper = world.keep('--command-timeout=60s')
  await keeper.printed('Snapshot saved at')
  for (let first = 0; first < 500_000; first += 125) {
    const keys = Array.from({ length: 125 }, (_, i) => Buffer.from(String(first + i).padStart(32, '0')))
    await world.client.call(KVService.Txn, {
      success: keys.map((key) => ({ request: { case: 'requestPut' as const, value: { key } } })),
    })
  }
  const all = { key: Buffer.from('0'), rangeEnd: Buffer.from('1') }
  const { revision } = (await world.client.call(KVService.DeleteRange, all)).header!
  await world.saved(revision)
  const peakBytes = memoryBytes(keeper.pid, 'peak')!
  t.diagnostic(`${Math.round(peakBytes / MEBIBYTE)} MiB`)
  assert.ok(peakBytes < 256 * MEBIBYTE)
  await world.assertRestores(revision)
})
