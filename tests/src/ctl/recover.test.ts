// `etcdutl recover`: a new cluster from the data directories of one that has lost its quorum.
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { openDataFile, openLmdbBackend } from '@etcd-ts/backend'
import { setMark } from '@etcd-ts/data-dir'
import { systemClock } from '@etcd-ts/platform'
import {
  ClusterProcess,
  GrpcClient,
  ManualScope,
  type Scope,
  type ServerOptions,
  ServerProcess,
  eventually,
  freeAfter,
  makeTempDir,
  ourUtlCommand,
  reservePort,
  tier,
} from '@etcd-ts/testkit'
import { spoil } from '../common/spoil.ts'
import { real, skipWithoutReal } from '../common/mixed-programs.ts'
import { MIB, SmallDisk } from '../crash/small-disk.ts'
import { V2Client } from '../v2/v2-client.ts'
import { runTool, runWell } from './run-tool.ts'

const { ClusterService, KVService, MaintenanceService, WatchService } = etcdserverpb
const utl = ourUtlCommand()
const PUTS = 120

interface Report {
  readonly directories: readonly { readonly raftIndex?: number; readonly faults: readonly string[] }[]
  readonly mostAdvanced: string
  readonly log?: string
  readonly database?: string
  readonly mayMissWrites: boolean
  readonly newCluster: { readonly name: string; readonly peerUrls: readonly string[] }
  readonly steps: readonly string[]
}

async function recover(...args: readonly string[]): Promise<Report> {
  return JSON.parse(await runWell(utl, 'recover', ...args, '-w', 'json')) as Report
}

function clientOf(scope: Scope, { endpoint }: { readonly endpoint: string }): GrpcClient {
  const client = new GrpcClient(endpoint)
  freeAfter(scope, () => client.close())
  return client
}

async function valueOf(client: GrpcClient, key: string): Promise<string | undefined> {
  const { kvs } = await client.call(KVService.Range, { key: Buffer.from(key) })
  return kvs[0] && Buffer.from(kvs[0].value).toString()
}

/** All files in a directory with their contents. */
function contentOf(directory: string): Record<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).toSorted()
  const digest = (path: string): string =>
    statSync(path).isDirectory() ? '' : createHash('sha256').update(readFileSync(path)).digest('hex')
  return Object.fromEntries(names.map((name) => [name, digest(join(directory, name))]))
}

void test('what is left of a cluster becomes a new one, in which the others are again', async (t) => {
  const cluster = await ClusterProcess.start(t, { flags: ['--enable-v2'] })
  const { server: leader } = await cluster.leader()
  await new V2Client(t, leader.clientUrl).event('PUT', '/v2/keys/second', 'value=kept')
  await clientOf(t, leader).call(KVService.Put, { key: Buffer.from('last'), value: Buffer.from('kept') })
  await cluster.kill()
  cluster.members[0]!.wipe()
  const left = cluster.members.slice(1).map((member) => member.server.dataDir)
  const before = left.map(contentOf)
  const dataDir = join(makeTempDir(t, 'recovered'), 'data')
  const args = [...left, `--data-dir=${dataDir}`]

  const report = await recover(...args)
  assert.equal(report.mayMissWrites, false)
  assert.deepEqual(
    report.directories.flatMap(({ faults }) => faults),
    [],
  )
  assert.ok(!existsSync(dataDir))
  await recover(...args, '--yes')
  assert.deepEqual(left.map(contentOf), before)

  const old = cluster.member(report.newCluster.name).server
  // A member that has a data directory starts whatever it advertises, so its usual flags may be outdated.
  const advertisePeerUrl = `http://127.0.0.1:${await reservePort(t)}`
  const usual = ({ name, clientPort, peerPort }: ServerProcess): ServerOptions => ({
    name,
    ports: { client: clientPort, peer: peerPort },
    cluster: { initialCluster: `${name}=${advertisePeerUrl}`, advertisePeerUrl },
  })
  const flagsIn = (line = ''): string[] => line.match(/--\S+/g) ?? []
  const survivor = await ServerProcess.start(t, {
    ...usual(old),
    flags: ['--enable-v2', ...flagsIn(report.steps[1])],
  })
  const client = clientOf(t, survivor)
  assert.equal(await valueOf(client, 'last'), 'kept')
  const event = await new V2Client(t, survivor.clientUrl).event('GET', '/v2/keys/second')
  assert.equal(event?.node.value, 'kept')
  const ended = await new Promise<etcdserverpb.WatchResponse>((resolve) => {
    const stream = client.open(WatchService.Watch, (answer) => answer.canceled && resolve(answer))
    const value = { key: Buffer.from('last'), startRevision: 2n }
    stream.send({ requestUnion: { case: 'createRequest', value } })
  })
  assert.ok(ended.compactRevision > 1_000_000_000)

  const others = cluster.members.map(({ server }) => server).filter((server) => server !== old)
  const [, common, ...lines] = report.steps[2]!.split('\n')
  const joined = others.map(async (other) => {
    const flags = [...flagsIn(common), ...flagsIn(lines.find((line) => line.includes(`and ${other.name} `)))]
    const server = await ServerProcess.create(t, { ...usual(other), flags })
    // With a log that is still empty, a member knows of the leader only the URL that it advertises.
    server.spawn()
    await server.log.waitFor(/starting local member/, { timeoutMs: 120_000 })
    await server.kill()
    await server.start()
    return server
  })
  for (const server of await Promise.all(joined)) {
    // Query each member directly: it learns of its promotion after the leader, and rejects reads until then.
    const own = clientOf(t, server)
    await eventually(`a vote for ${server.name}`, 120_000, async () => {
      const { isLearner } = await own.call(MaintenanceService.Status, {})
      return isLearner ? undefined : true
    })
    assert.equal(await valueOf(own, 'last'), 'kept')
  }
  const { members } = await client.call(ClusterService.MemberList, {})
  assert.equal(members.length, cluster.members.length)
})

void test(
  'a log with an early snapshot is used from its first entry on, if the database is damaged',
  tier('long'),
  async (t) => {
    const cluster = await ClusterProcess.start(t, { flags: ['--snapshot-count=2'] })
    await cluster.call(KVService.Put, { key: Buffer.from('key'), value: Buffer.from('value') })
    await cluster.settled()
    await cluster.kill()
    const { dataDir } = cluster.members[0]!.server
    writeFileSync(join(dataDir, 'member', 'snap', 'db'), '')
    const recovered = join(makeTempDir(t, 'recovered'), 'data')
    await recover(dataDir, `--data-dir=${recovered}`, '--yes')
    const database = openDataFile(join(recovered, 'member', 'snap', 'db'))
    freeAfter(t, () => database.close())
    assert.equal(database.range('key').length, 2)
  },
)

void test('a directory of etcd becomes another one of etcd', { skip: skipWithoutReal }, async (t) => {
  const server = await ServerProcess.start(t, { program: real })
  await clientOf(t, server).call(KVService.Put, { key: Buffer.from('last'), value: Buffer.from('kept') })
  await server.kill()
  const dataDir = join(makeTempDir(t, 'recovered'), 'data')
  await recover(server.dataDir, `--data-dir=${dataDir}`, '--yes')
  const again = await ServerProcess.start(t, { program: real, dataDir })
  assert.equal(await valueOf(clientOf(t, again), 'last'), 'kept')
})

// The corrupt directories are derived from that of one member.
const scope = new ManualScope()
after(() => scope.end())
const folder = makeTempDir(scope, 'damaged')
const at = (name: string): string => join(folder, name)
const whole = at('whole')
let running: ServerProcess

before(async () => {
  const server = await ServerProcess.start(scope, { flags: ['--snapshot-count=50'] })
  const client = clientOf(scope, server)
  for (let i = 0; i < PUTS; i++) {
    await client.call(KVService.Put, { key: Buffer.from(`key ${i}`), value: Buffer.alloc(1000, 'value') })
  }
  await server.stop()
  cpSync(server.dataDir, whole, { recursive: true })
  await server.start()
  running = server
})

/** A copy of the directory with a change in one of its files. */
function damaged(name: string, file: RegExp, change: (bytes: Buffer) => Uint8Array): string {
  const directory = at(name)
  cpSync(whole, directory, { recursive: true })
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).toSorted()
  const path = join(
    directory,
    names.findLast((each) => file.test(each))!,
  )
  writeFileSync(path, change(readFileSync(path)))
  return directory
}

function flipped(bytes: Buffer, offset: number): Buffer {
  bytes[offset]! ^= 1
  return bytes
}

for (const { name, file, change, mayMiss, fault } of [
  {
    name: 'a flipped bit in the log',
    file: /\.wal$/,
    change: (bytes: Buffer) => flipped(bytes, bytes.indexOf('key 100')),
    mayMiss: true,
    fault: /\.wal: offset \d+: corrupt: /,
  },
  {
    name: 'a cut database',
    file: /snap\/db$/,
    change: (bytes: Buffer) => bytes.subarray(0, 20_000),
    mayMiss: false,
    fault: /snap\/db is corrupt: /,
  },
  {
    name: 'an empty database',
    file: /snap\/db$/,
    change: () => Buffer.alloc(0),
    mayMiss: false,
    fault: /snap\/db is empty/,
  },
  {
    name: 'a text instead of the database',
    file: /snap\/db$/,
    change: () => Buffer.from('no database'),
    mayMiss: false,
    fault: /snap\/db is not a database/,
  },
  {
    name: 'a flipped bit in the newest snapshot',
    file: /\.snap$/,
    change: (bytes: Buffer) => flipped(bytes, bytes.length - 20),
    mayMiss: false,
    fault: /\.snap: crc mismatch/,
  },
]) {
  void test(`${name} is found, and everything is recovered all the same`, async (t) => {
    const directory = damaged(name, file, change)
    const before = contentOf(directory)
    const dataDir = join(makeTempDir(t, 'recovered'), 'data')
    const report = await recover(directory, `--data-dir=${dataDir}`, '--yes')
    assert.match(report.directories[0]!.faults.join('\n'), fault)
    assert.deepEqual([report.mayMissWrites, report.newCluster.name], [mayMiss, 'm1'])
    assert.deepEqual(contentOf(directory), before)
    const database = openDataFile(join(dataDir, 'member', 'snap', 'db'))
    freeAfter(t, () => database.close())
    // The last row stands for the skipped revisions.
    assert.equal(database.range('key').length, PUTS + 1)
  })
}

void test('a value that has changed on one disk is found by comparison, and that of the others is used', async (t) => {
  const cluster = await ClusterProcess.start(t)
  await cluster.call(KVService.Put, { key: Buffer.from('key'), value: Buffer.from('right') })
  await cluster.settled()
  for (const member of cluster.members) await member.stop()
  const directories = cluster.members.map(({ server }) => server.dataDir)
  await spoil(cluster.members[0]!, 'right', 'wrong')
  const report = await recover(...directories, `--data-dir=${at('unused')}`)
  const faults = report.directories.map((directory) => directory.faults.join())
  assert.match(faults[0]!, /snap\/db: the data at revision 2 differs from the other directories$/)
  assert.deepEqual(faults.slice(1), ['', ''])
  assert.notEqual(report.database, directories[0])
  const two = await recover(...directories.slice(0, 2), `--data-dir=${at('unused')}`)
  for (const { faults } of two.directories)
    assert.match(faults.join(), /no majority determines which is correct$/)

  // A member that had stepped aside for its data decides that.
  const backend = openLmdbBackend({
    path: join(directories[0]!, 'member', 'snap', 'db'),
    clock: systemClock,
    onWriteFailed: (error) => assert.fail(error),
  })
  setMark(backend, 'stateDiverged')
  await backend.close()
  const marked = await recover(...directories.slice(0, 2), `--data-dir=${at('unused')}`)
  assert.match(marked.directories[0]!.faults.join(), /a majority of the members had other data/)
  assert.equal(marked.database, directories[1])
})

void test('without a majority, the database that the CORRUPT alarm names is not used', async (t) => {
  const cluster = await ClusterProcess.start(t)
  await cluster.call(KVService.Put, { key: Buffer.from('key'), value: Buffer.from('right') })
  const [named, other] = cluster.members.map(({ server }) => server)
  const { header } = await clientOf(t, named!).call(MaintenanceService.Status, {})
  await cluster.call(MaintenanceService.Alarm, {
    action: etcdserverpb.AlarmAction.ACTIVATE,
    alarm: etcdserverpb.AlarmType.CORRUPT,
    memberID: header!.memberId,
  })
  await cluster.settled()
  for (const member of cluster.members) await member.stop()
  await spoil(cluster.members[0]!, 'right', 'wrong')
  const alone = await recover(named!.dataDir)
  assert.match(alone.directories[0]!.faults.join(), /snap\/db: the CORRUPT alarm is raised for this member$/)
  const dataDir = join(makeTempDir(t, 'recovered'), 'data')
  await recover(named!.dataDir, other!.dataDir, `--data-dir=${dataDir}`, '--yes')
  assert.equal(await valueOf(clientOf(t, await ServerProcess.start(t, { dataDir })), 'key'), 'right')
})

for (const { name, staleAfter, isCompacted } of [
  { name: 'ends before the difference', staleAfter: 'before', isCompacted: false },
  { name: 'ends at a compacted revision', staleAfter: 'right', isCompacted: true },
]) {
  void test(`a directory that ${name} does not hide it among the others`, tier('long'), async (t) => {
    const cluster = await ClusterProcess.start(t)
    const [named, other, stale] = cluster.members
    let revision = 0
    for (const value of ['before', 'right', 'later', 'last']) {
      const put = { key: Buffer.from(`key ${revision}`), value: Buffer.from(value) }
      revision = (await cluster.call(KVService.Put, put)).header!.revision
      if (value !== staleAfter) continue
      await cluster.settled()
      await stale!.stop()
    }
    if (isCompacted) await cluster.call(KVService.Compact, { revision: BigInt(revision), physical: true })
    await cluster.call(MaintenanceService.Alarm, {
      action: etcdserverpb.AlarmAction.ACTIVATE,
      alarm: etcdserverpb.AlarmType.CORRUPT,
      memberID: named!.id,
    })
    await cluster.settled()
    for (const member of [named!, other!]) await member.stop()
    await spoil(named!, 'right', 'wrong')
    const report = await recover(...cluster.members.map(({ server }) => server.dataDir))
    assert.match(report.directories[0]!.faults.join(), /differs from the other directories$/)
    assert.equal(report.database, other!.server.dataDir)
  })
}

void test(
  'the directory of a removed member is recovered as one of the remaining members',
  tier('long'),
  async (t) => {
    const cluster = await ClusterProcess.start(t, { flags: ['--strict-reconfig-check=false'] })
    await cluster.call(KVService.Put, { key: Buffer.from('key'), value: Buffer.from('kept') })
    const { server: removed } = await cluster.leader()
    const client = clientOf(t, removed)
    const { header } = await client.call(MaintenanceService.Status, {})
    const exited = removed.exit()
    await client.call(ClusterService.MemberRemove, { ID: header!.memberId })
    await exited
    await cluster.kill()
    const dataDir = join(makeTempDir(t, 'recovered'), 'data')
    const { newCluster } = await recover(removed.dataDir, `--data-dir=${dataDir}`, '--yes')
    assert.equal(newCluster.name, cluster.members.find(({ server }) => server !== removed)!.server.name)
    assert.equal(await valueOf(clientOf(t, await ServerProcess.start(t, { dataDir })), 'key'), 'kept')
  },
)

void test('a disk that fills while the log is applied fails the recovery, and is left empty', async (t) => {
  // It has room for the log, but not for the database too.
  const disk = SmallDisk.mount(t, 'tmpfs', 6 * MIB)
  if (disk === undefined) return
  const server = await ServerProcess.start(t)
  const client = clientOf(t, server)
  for (let i = 0; i < 4; i++)
    await client.call(KVService.Put, { key: Buffer.from(`key ${i}`), value: Buffer.alloc(MIB) })
  await server.stop()
  writeFileSync(join(server.dataDir, 'member', 'snap', 'db'), '')
  const target = `--data-dir=${join(disk.path, 'data')}`
  assert.match(await refusal(utl, server.dataDir, target, '--yes'), /no space left/i)
  assert.deepEqual(readdirSync(disk.path), [])
})

void test('the steps keep members from starting on the WAL directories of the old cluster', async (t) => {
  const cluster = await ClusterProcess.start(t)
  await cluster.settled()
  await cluster.kill()
  const { dataDir } = cluster.members[0]!.server
  const walDir = join(makeTempDir(t, 'separate'), 'wal')
  renameSync(join(dataDir, 'member', 'wal'), walDir)
  const { steps } = await recover(dataDir, `--wal-dir=${walDir}`)
  assert.match(steps[1]!, /move the files of recovered.etcd\/member\/wal/)
  assert.match(steps[2]!, /empty data and WAL directories/)
})

/** Runs a command that must fail and leave the directory unchanged. Returns its message. */
async function refusal(command: readonly string[], ...args: readonly string[]): Promise<string> {
  const files = contentOf(folder)
  const { code, stdout, stderr } = await runTool(command, 'recover', ...args)
  assert.notEqual(code, 0, stdout)
  assert.deepEqual(contentOf(folder), files)
  return stderr
}

void test('nothing is created from what cannot be used, nor over anything', async () => {
  const target = `--data-dir=${at('new')}`
  assert.match(await refusal(utl, target, '--yes'), /^Error: recover requires at least one data directory/)
  assert.match(await refusal(utl, at('none'), target, '--yes'), /none is not a data directory/)
  const { dataDir } = running
  assert.match(await refusal(utl, dataDir, target, '--yes'), /is in use: stop the member first/)
  const occupied = `--data-dir=${whole}`
  assert.match(await refusal(utl, whole, occupied, '--yes'), /^Error: data-dir ".*whole" not empty/)
  mkdirSync(at('empty/member/snap'), { recursive: true })
  assert.match(
    await refusal(utl, at('empty'), target, '--yes'),
    /none of the directories has a log or a data/,
  )

  // The log of a restored member has none of the keys from before.
  await recover(whole, `--data-dir=${at('restored')}`, '--yes')
  writeFileSync(at('restored/member/snap/db'), '')
  const noState = /none of the directories has a log or a data.*\ncorrupt: .*snap\/db is empty/
  assert.match(await refusal(utl, at('restored'), target, '--yes'), noState)
  const [segment = ''] = readdirSync(at('restored/member/wal'))
  const log = at(`restored/member/wal/${segment}`)
  const bytes = readFileSync(log)
  writeFileSync(log, flipped(bytes, bytes.indexOf('peerURLs')))
  assert.match(await refusal(utl, at('restored'), target, '--yes'), noState)

  const stranger = await ServerProcess.start(scope)
  await stranger.stop()
  assert.match(await refusal(utl, whole, stranger.dataDir, target), /belong to different clusters/)

  // A file size limit makes a write fail partway, as a full disk does.
  const limited = ['sh', '-c', 'ulimit -f 100; exec "$0" "$@"', ...utl]
  assert.match(await refusal(limited, whole, target, '--yes'), /too large/)
})

void test('every format shows what the directories hold', async () => {
  const show = (format: string): Promise<string> =>
    runWell(utl, 'recover', whole, `--data-dir=${at('new')}`, '-w', format)
  assert.match(await show('simple'), /^.*whole, \w+, \d+, \d+, \d+, 121, m1\n\nThe most advanced is .*whole/)
  assert.match(await show('table'), /^\+-.*\n\| +DATA DIRECTORY/)
  assert.match(await show('fields'), /^"DataDir" : ".*whole"\n"MemberID" : \d+\n"RaftTerm" : \d+\n/)
  const { code, stderr } = await runTool(utl, 'recover', whole, '-w', 'protobuf')
  assert.deepEqual([code, stderr], [4, 'Error: protobuf not supported as output format\n'])
})
