// @tier ci
// `testdata/older-backups` was written by `snapshot save --every` when it saved neither compactions nor the ends of leases:
//
//   revision 2   put before      after a lease of 7200 s was granted; the snapshot follows
//            3   put alive       with a lease of 700 s
//            4   delete before   the backup is stopped
//            5   put known       with the lease of 7200 s
//            6   put unknown     with a new lease of 500 s
//         7, 8   these two leases are revoked
//            9   put last        the backup is started again
import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import {
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { mvccpb } from '@etcd-ts/api'
import { Client } from '@etcd-ts/client'
import { BackupWriter, Backups, directoryStore } from '@etcd-ts/data-dir'
import { systemDisk } from '@etcd-ts/platform'
import { eventually, freeAfter } from '@etcd-ts/testkit'
import { FillingDisk } from '../testing/backup-disk.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { stateOf } from '../testing/store-model.ts'
import { type RunningMember, WAIT_MS, Workbench, etcdutl, etcdutlWell } from '../testing/workbench.ts'
import { run } from '../utl/main.ts'
import { keepBackups } from './keep-backups.ts'

const older = fileURLToPath(new URL('../../testdata/older-backups', import.meta.url))
/** What the member had at revision 9. */
const HASH = 1307008408

async function restore(
  t: TestContext,
  ...args: readonly string[]
): Promise<RunningMember & { stderr: string }> {
  const bench = new Workbench(t)
  const dataDir = bench.path('restored')
  const { stderr } = await etcdutlWell(
    'snapshot',
    'restore',
    '--bump-revision=0',
    ...args,
    `--data-dir=${dataDir}`,
    ...(await bench.restoreFlags()),
  )
  return { ...(await bench.start({ dataDir })), stderr }
}

/** Keeps backups, without further snapshots if the directory has one. */
function keep(
  t: TestContext,
  client: Client,
  folder: string,
  keepMs = Infinity,
): { io: MemoryIo; saved: (revision: number) => Promise<unknown>; stop: () => Promise<void> } {
  const io = new MemoryIo()
  const stop = new AbortController()
  const times = { timeoutMs: WAIT_MS, everyMs: Date.now() - 1, keepMs }
  const done = keepBackups({
    ...times,
    client,
    dir: folder,
    metricsFile: `${folder}.prom`,
    io,
    signal: stop.signal,
  })
  const end = (): Promise<void> => {
    stop.abort()
    return done
  }
  freeAfter(t, end)
  const has = async (revision: number): Promise<true | undefined> =>
    (await etcdutl('snapshot', 'status', folder)).stdout.includes(` to ${revision} `) || undefined
  return {
    io,
    stop: end,
    saved: (revision) =>
      Promise.race([done, eventually(`revision ${revision}`, WAIT_MS, () => has(revision))]),
  }
}

function copyOfOlder(t: TestContext): string {
  const folder = new Workbench(t).path('backups')
  cpSync(older, folder, { recursive: true })
  return folder
}

void test('backups of the older form restore the whole history, and the backup continues in them', async (t) => {
  const folder = copyOfOlder(t)
  const { client, endpoint } = await restore(t, folder)
  const { hash, header } = await client.maintenance.hashKv(endpoint, 0n)
  assert.equal(hash, HASH)
  // The id of a cluster depends on its ports.
  for (const name of readdirSync(folder).filter((name) => name.endsWith('.changes'))) {
    const bytes = readFileSync(join(folder, name))
    bytes.writeBigUInt64LE(header!.clusterId, 8)
    writeFileSync(join(folder, name), bytes)
  }

  const { io, saved } = keep(t, client, folder)
  await client.kv.put({ key: Buffer.from('new') })
  await saved(10)
  assert.equal(io.stdout + io.stderr, '')
  const { keys } = await stateOf((await restore(t, folder)).client)
  assert.deepEqual([...keys.keys()], ['alive', 'last', 'new'])
})

void test('leases in backups of the older form keep their TTL, and one whose TTL is unknown is named', async (t) => {
  const { client, stderr } = await restore(t, older, '--rev=6')
  const { keys, leases } = await stateOf(client)
  const ttls = Object.fromEntries([...keys].map(([key, { lease }]) => [key, leases.get(lease)]))
  assert.deepEqual(ttls, { alive: 700n, known: 7200n, unknown: 3600n })
  assert.match(stderr, /"level":"warn".*"leases":\["0adea2b093c86210"\]/)
})

/** Flips a bit, counting from the end of the file. */
function flip(path: string, fromEnd: number): void {
  const bytes = readFileSync(path)
  bytes[bytes.length - fromEnd]! ^= 1
  writeFileSync(path, bytes)
}

function newestIn(folder: string, suffix: string): string {
  return join(
    folder,
    readdirSync(folder)
      .sort()
      .findLast((name) => name.endsWith(suffix))!,
  )
}

const failedRestore = async (t: TestContext, ...args: readonly string[]): Promise<string> => {
  const dataDir = new Workbench(t).path('none')
  const { code, stderr } = await etcdutl('snapshot', 'restore', ...args, `--data-dir=${dataDir}`)
  assert.deepEqual([code, existsSync(dataDir)], [1, false], stderr)
  return stderr
}

for (const { name, damage, revision } of [
  {
    name: 'a truncated file in the middle',
    damage: (folder: string) => truncateSync(join(folder, '20261226T042009.271Z-2.changes'), 30),
    revision: 2,
  },
  {
    name: 'a flipped bit in the newest file',
    damage: (folder: string) => flip(newestIn(folder, '.changes'), 100),
    revision: 4,
  },
  {
    name: 'a later file in place of an earlier one',
    damage: (folder: string) =>
      cpSync(newestIn(folder, '.changes'), join(folder, '20261226T042009.271Z-2.changes')),
    revision: 2,
  },
  {
    name: 'an earlier file in place of the newest one',
    damage: (folder: string) =>
      cpSync(join(folder, '20261226T042009.271Z-2.changes'), newestIn(folder, '.changes')),
    revision: 4,
  },
]) {
  void test(`after ${name}, a restore needs the revision that its error names`, async (t) => {
    const folder = copyOfOlder(t)
    damage(folder)
    assert.match(await failedRestore(t, folder), new RegExp(`--rev=${revision} restores`))
    const { code, stdout } = await etcdutl('snapshot', 'status', folder)
    assert.equal(code, 1)
    assert.match(stdout, new RegExp(` to ${revision} `))
    assert.equal((await stateOf((await restore(t, folder, `--rev=${revision}`)).client)).revision, revision)
  })
}

void test('a snapshot under the name of another revision is corrupt', async (t) => {
  const folder = copyOfOlder(t)
  cpSync(newestIn(folder, '.db'), join(folder, '20261226T042020.000Z-9.db'))
  const backups = await Backups.open(directoryStore(folder))
  assert.equal((await backups.find()).snapshot.revision, 2)
  assert.deepEqual(backups.corruptSnapshots, ['20261226T042020.000Z-9.db'])
})

/** Adds a change file with one revision to a backup of the older form. @returns its path */
async function addRevision(folder: string, clusterId: bigint, revision: number): Promise<string> {
  const backups = await Backups.open(directoryStore(folder))
  const writer = await BackupWriter.begin(backups, { clusterId, revision: revision - 1 }, true)
  const kv = mvccpb.KeyValue.decode(
    mvccpb.KeyValue.encode({ key: Buffer.from('key'), modRevision: revision }),
  )
  await writer.write([{ type: 0, kv, prevKv: undefined }], [])
  await writer.close()
  return join(folder, backups.changes.at(-1)!.name)
}

void test('the loss of the newest change file does not pass for a backup that stopped earlier', async (t) => {
  const folder = copyOfOlder(t)
  const path = await addRevision(folder, 1n, 10)
  const whole = readFileSync(path)
  assert.match((await etcdutlWell('snapshot', 'status', folder)).stdout, / to 10 /)
  for (const bytes of [Buffer.alloc(whole.length), ...[0, 16, 30].map((end) => whole.subarray(0, end))]) {
    writeFileSync(path, bytes)
    assert.match(await failedRestore(t, folder), /-9.changes is corrupt.*--rev=9 /)
  }
  rmSync(path)
  assert.match(await failedRestore(t, folder), /-9.changes is missing; --rev=9 /)
  writeFileSync(path, readFileSync(await addRevision(copyOfOlder(t), 1n, 10)))
  assert.match(await failedRestore(t, folder), /-9.changes is corrupt.*--rev=9 /)
})

void test('the changes of another cluster do not continue a backup', async (t) => {
  const folder = copyOfOlder(t)
  await addRevision(folder, 1n, 10)
  await addRevision(folder, 2n, 11)
  assert.match(await failedRestore(t, folder), /-10.changes is corrupt.*--rev=10 /)
})

void test('a backup stays restorable after its clock has been set back', async (t) => {
  const bench = new Workbench(t)
  const { client } = await bench.start({ dataDir: bench.path('member') })
  const folder = bench.path('backups')
  const now = Date.now
  let aheadMs = 600_000
  t.mock.method(Date, 'now', () => now() + aheadMs)
  const first = keep(t, client, folder)
  await first.saved(1)
  await client.kv.put({ key: Buffer.from('ahead') })
  await first.saved(2)
  await first.stop()

  aheadMs = 0
  const second = keep(t, client, folder)
  await client.kv.put({ key: Buffer.from('corrected') })
  await second.saved(3)
  await second.stop()

  // A gap needs a new snapshot, which must count as the newest.
  for (const key of ['lost', 'last']) await client.kv.put({ key: Buffer.from(key) })
  await client.kv.compact({ revision: 5n, physical: true })
  await keep(t, client, folder).saved(5)
  assert.equal((await stateOf((await restore(t, folder)).client)).revision, 5)
})

void test('a restore to a time does not stop at a record from a clock that was ahead', async (t) => {
  const folder = copyOfOlder(t)
  const backups = await Backups.open(directoryStore(folder))
  const { clusterId } = (await backups.lastChange())!
  const startMs = Date.UTC(2030, 0)
  let nowMs = startMs
  t.mock.method(Date, 'now', () => nowMs)
  const writer = await BackupWriter.begin(backups, { clusterId, revision: 9 }, true)
  for (const offsetMs of [10_000, 3_600_000, 20_000, 30_000]) {
    nowMs = startMs + offsetMs
    writer.writeProgress(nowMs)
    const kv = { key: Buffer.from('key'), modRevision: writer.revision + 1 }
    await writer.write([mvccpb.Event.create({ kv })], [])
  }
  await writer.close()
  assert.equal((await backups.find({ timeMs: startMs + 15_000 })).revision, 10)
  await assert.rejects(
    backups.find({ timeMs: startMs + 25_000 }),
    /do not show when they were made.*--rev=10 /,
  )
})

void test('a late progress record does not move the recovery point back', async (t) => {
  const backups = await Backups.open(directoryStore(copyOfOlder(t)))
  const writer = await BackupWriter.begin(backups, { clusterId: 1n, revision: 9 }, true)
  const nowMs = Date.now()
  for (const timeMs of [nowMs, nowMs - 1000]) writer.writeProgress(timeMs)
  await writer.close()
  assert.equal((await backups.find()).timeMs, nowMs)
})

void test('status promises nothing if the only snapshot is corrupt', async (t) => {
  const folder = copyOfOlder(t)
  flip(newestIn(folder, '.db'), 1)
  const { code, stdout, stderr } = await etcdutl('snapshot', 'status', folder)
  assert.deepEqual([code, stdout], [1, ''])
  assert.match(stderr, /has no complete backup; .*-2.db is corrupt/)
  assert.match(await failedRestore(t, folder), /-2.db is corrupt/)
  await etcdutlWell(
    'snapshot',
    'restore',
    folder,
    '--skip-hash-check',
    `--data-dir=${new Workbench(t).path('restored')}`,
  )
  assert.match((await etcdutl('snapshot', 'status', newestIn(folder, '.db'))).stderr, /a restore will fail/)
})

void test('a restore to a time warns that backups of the older form may have been behind', async (t) => {
  const time = '--time=2026-12-26T04:20:09.272Z'
  const dataDir = `--data-dir=${new Workbench(t).path('restored')}`
  const { stderr } = await etcdutlWell('snapshot', 'restore', older, time, dataDir)
  assert.match(stderr, /"found backup","revision":2.*\n.*if it had fallen behind/)
})

void test('a backup that cannot read its files waits, and skips no revision', async (t) => {
  const bench = new Workbench(t)
  const { client } = await bench.start({ dataDir: bench.path('data') })
  const folder = bench.path('backups')
  const first = keep(t, client, folder)
  await first.saved(1)
  await first.stop()
  for (const key of ['a', 'b']) await client.kv.put({ key: Buffer.from(key) })
  // The comparison of the histories follows the first watch.
  const open = systemDisk.open.bind(systemDisk)
  let hasFailed = false
  const watch = t.mock.method(client, 'watch')
  t.mock.method(systemDisk, 'open', (...args: Parameters<typeof open>) => {
    if (!args[0].startsWith(folder) || !args[0].endsWith('.db') || watch.mock.callCount() === 0 || hasFailed)
      return open(...args)
    hasFailed = true
    throw Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' })
  })
  const { io, saved } = keep(t, client, folder)
  await eventually('an error', WAIT_MS, () => Promise.resolve(io.stderr || undefined))
  await saved(3)
  assert.match(io.stderr, /failed to check the backups; retrying/)
  assert.equal(io.stdout, '')
})

void test('moving the earlier history continues after a full disk', async (t) => {
  const folder = copyOfOlder(t)
  const backups = await Backups.open(directoryStore(folder))
  const disk = new FillingDisk(t, folder)
  disk.limit({ paths: /./, code: 'ENOSPC', roomBytes: 0 })
  await assert.rejects(backups.setAside(), /ENOSPC/)
  disk.free()
  assert.deepEqual(readdirSync(await backups.setAside()), readdirSync(older))
})

void test('an unfinished snapshot gives up its disk space to the changes', async (t) => {
  const bench = new Workbench(t)
  const { client } = await bench.start({ dataDir: bench.path('data') })
  const folder = bench.path('backups')
  const disk = new FillingDisk(t, folder)
  const hashKv = client.maintenance.hashKv.bind(client.maintenance)
  // The hash is requested after the download.
  t.mock.method(client.maintenance, 'hashKv').mock.mockImplementationOnce(async (...args) => {
    disk.limit({ paths: /\.changes$/, code: 'ENOSPC', roomBytes: 0 })
    await client.kv.put({ key: Buffer.from('key') })
    return hashKv(...args)
  })
  const { io } = keep(t, client, folder)
  await eventually('the removal of the snapshot', WAIT_MS, () =>
    Promise.resolve((disk.rejections > 0 && !existsSync(join(folder, 'unfinished'))) || undefined),
  )
  disk.free()
  await eventually('the end of the attempt', WAIT_MS, () =>
    Promise.resolve(io.stderr.includes('the backup failed and does not count') || undefined),
  )
  assert.equal((await (await Backups.open(directoryStore(folder))).lastChange())?.revision, 2)
})

void test('a backup that resumes on a full disk removes its expired files', async (t) => {
  const bench = new Workbench(t)
  const { client } = await bench.start({ dataDir: bench.path('data') })
  const folder = bench.path('backups')
  await client.kv.put({ key: Buffer.from('key') })
  const first = keep(t, client, folder)
  await first.saved(2)
  await first.stop()
  const expired = join(folder, '20200101T000000.000Z-2.db')
  cpSync(newestIn(folder, '.db'), expired)
  await client.kv.put({ key: Buffer.from('key') })
  const disk = new FillingDisk(t, folder)
  disk.limit({ paths: /\.changes$/, code: 'ENOSPC', roomBytes: 0 })
  const second = keep(t, client, folder, 0)
  await eventually('the removal', WAIT_MS, () => Promise.resolve(!existsSync(expired) || undefined))
  disk.free()
  await second.saved(3)
  await second.stop()
  assert.deepEqual(await stateOf((await restore(t, folder)).client), await stateOf(client))
})

void test('a corrupt snapshot does not make the one before it expire', async (t) => {
  const folder = copyOfOlder(t)
  const corrupt = join(folder, '20261226T042010.000Z-2.db')
  cpSync(newestIn(folder, '.db'), corrupt)
  const backups = await Backups.open(directoryStore(folder))
  const writer = await BackupWriter.begin(backups, { clusterId: 1n, revision: 9 }, true)
  // After the start has verified it.
  flip(corrupt, 100)
  await backups.thin(-Infinity)
  await writer.close()
  const { client, stderr } = await restore(t, folder)
  assert.match(stderr, /"warn".*a snapshot is corrupt.*010.000Z-2.db/)
  assert.equal((await stateOf(client)).revision, 9)
})

void test('the snapshot of a lagging member is rejected, and one that was saved hides no later revision', async (t) => {
  const bench = new Workbench(t)
  const { client, endpoint } = await bench.start({ dataDir: bench.path('data') })
  const save = async (name: string) => {
    const path = bench.path(name)
    await writeFile(path, client.maintenance.snapshot(endpoint))
    const { hash, compactRevision, header } = await client.maintenance.hashKv(endpoint, 0n)
    return { path, member: { hash, compactRevision, revision: header!.revision } }
  }
  const stale = await save('stale')
  const key = Buffer.from('key')
  await client.kv.put({ key })
  const current = await save('current')
  const folder = bench.path('backups')
  mkdirSync(folder)
  const backups = await Backups.open(directoryStore(folder))
  const writer = await BackupWriter.begin(backups, { clusterId: 1n, revision: 1 }, false)
  await writer.write([mvccpb.Event.create({ kv: (await client.kv.range({ key })).kvs[0]! })], [])
  await writer.add(current.path, current.member, Date.now())
  await backups.thin(-Infinity)
  await assert.rejects(writer.add(stale.path, stale.member, Date.now()), /still at revision 1/)
  await writer.close()
  cpSync(stale.path, join(folder, '21000101T000000.000Z-1.db'))
  assert.equal((await stateOf((await restore(t, folder)).client)).revision, 2)
})

void test('a restore starts again if a running backup removes its snapshot', async (t) => {
  const folder = copyOfOlder(t)
  const snapshot = join(folder, '20261226T042008.845Z-2.db')
  const io = new (class extends MemoryIo {
    override err(text: string): void {
      if (text.includes('found backup') && existsSync(snapshot))
        renameSync(snapshot, join(folder, '20261226T042009.000Z-2.db'))
      super.err(text)
    }
  })()
  const dataDir = new Workbench(t).path('restored')
  assert.equal(await run(['snapshot', 'restore', folder, `--data-dir=${dataDir}`], io), 0, io.stderr)
  assert.match(io.stderr, /starting again.*\n.*"found backup","revision":9/)
})

void test('a start completes an interrupted move of the earlier history', async (t) => {
  const folder = copyOfOlder(t)
  const snapshot = '20261226T042008.845Z-2.db'
  mkdirSync(join(folder, 'history.unfinished'))
  renameSync(join(folder, snapshot), join(folder, 'history.unfinished', snapshot))
  const bench = new Workbench(t)
  await keep(t, (await bench.start({ dataDir: bench.path('data') })).client, folder).saved(1)
  const [earlier = ''] = readdirSync(folder).filter((name) => name.startsWith('history'))
  assert.deepEqual(readdirSync(join(folder, earlier)), readdirSync(older))
  const { stderr } = await etcdutl(
    'snapshot',
    'restore',
    folder,
    '--rev=5',
    `--data-dir=${bench.path('none')}`,
    ...(await bench.restoreFlags()),
  )
  assert.ok(stderr.includes(`before the cluster was restored are in ${folder}/${earlier}`), stderr)
})

void test('an alarm of the snapshot does not come back with later writes', async (t) => {
  const bench = new Workbench(t)
  const dataDir = bench.path('data')
  const put = { key: Buffer.from('key') }
  await bench.withMember({ dataDir, quotaBackendBytes: 1 }, ({ client }) =>
    assert.rejects(client.kv.put(put), /space exceeded/),
  )
  const { client } = await bench.start({ dataDir, autoDisarmNospace: false })
  const folder = bench.path('backups')
  const { saved } = keep(t, client, folder)
  await saved(1)
  assert.equal((await client.maintenance.disarmAll()).alarms.length, 1)
  await client.kv.put(put)
  await saved(2)
  await (await restore(t, folder)).client.kv.put(put)
})

void test('a member of the old cluster that still runs adds nothing to the backups, and does not hold them up', async (t) => {
  const bench = new Workbench(t)
  const old = await bench.start({ dataDir: bench.path('old'), strictReconfigCheck: false })
  for (const key of ['a', 'b', 'c']) await old.client.kv.put({ key: Buffer.from(key) })
  await old.client.cluster.memberAdd({ peerURLs: [await bench.url()] })
  await eventually('the loss of the quorum', WAIT_MS, async () => {
    const { leader } = await old.client.maintenance.status(old.endpoint)
    return leader === 0n || undefined
  })
  const live = await bench.start({ dataDir: bench.path('live') })
  const client = Client.create({ endpoints: [old.endpoint, live.endpoint] })
  freeAfter(t, () => client.close())
  const folder = bench.path('backups')
  const { io, saved } = keep(t, client, folder)
  await saved(1)
  await live.client.kv.put({ key: Buffer.from('new') })
  await saved(2)
  assert.match(io.stderr, /the member belongs to another cluster/)
  const { keys } = await stateOf((await restore(t, folder)).client)
  assert.deepEqual([...keys.keys()], ['new'])
})

void test('a compaction exactly at the last saved revision leaves no gap', async (t) => {
  const bench = new Workbench(t)
  const { client } = await bench.start({ dataDir: bench.path('data') })
  const put = (key: string): Promise<unknown> => client.kv.put({ key: Buffer.from(key) })
  for (const key of ['a', 'a']) await put(key)
  await client.kv.compact({ revision: 3n, physical: true })
  const folder = bench.path('backups')
  const first = keep(t, client, folder)
  await first.saved(3)
  await first.stop()
  for (const key of ['b', 'c']) await put(key)
  const { io, saved } = keep(t, client, folder)
  await saved(5)
  assert.equal(io.stdout + io.stderr, '')
})

void test('while the endpoints lead to two clusters, the backup pauses and keeps its history', async (t) => {
  const bench = new Workbench(t)
  const own = await bench.start({ dataDir: bench.path('own') })
  const otherUrl = await bench.url()
  const client = Client.create({ endpoints: [own.endpoint, otherUrl] })
  freeAfter(t, () => client.close())
  const folder = bench.path('backups')
  const { io, saved } = keep(t, client, folder)
  await saved(1)
  const other = await bench.start({
    dataDir: bench.path('other'),
    listenClientUrls: [otherUrl],
    strictReconfigCheck: false,
  })
  await eventually('an error', WAIT_MS, () => Promise.resolve(io.stderr.includes('"error"') || undefined))
  assert.match(io.stderr, /the backup is paused.*the endpoints belong to several clusters/)
  await own.client.kv.put({ key: Buffer.from('new') })
  // It loses its quorum.
  await other.client.cluster.memberAdd({ peerURLs: [await bench.url()] })
  await saved(2)
  assert.doesNotMatch(io.stderr, /a new history starts/)
  assert.equal(io.stdout.match(/Snapshot saved/g)?.length, 1)
})

async function recoveryPointOf(folder: string): Promise<number> {
  const metrics = await readFile(`${folder}.prom`, 'utf8').catch(() => '')
  return Number(/^etcd_backup_restorable\S+ (\S+)/m.exec(metrics)?.[1]) * 1000
}

const recoveryPointAfter = (folder: string, timeMs: number) =>
  eventually('the recovery point', WAIT_MS, async () => (await recoveryPointOf(folder)) > timeMs || undefined)

void test('the recovery point does not pass a key whose lease is not saved', async (t) => {
  const bench = new Workbench(t)
  const { client } = await bench.start({ dataDir: bench.path('data') })
  const folder = bench.path('backups')
  const { stop } = keep(t, client, folder)
  await recoveryPointAfter(folder, 0)
  // The network delays the poll, and fails the lookup.
  const network = new EventEmitter()
  const healed = once(network, 'healed')
  const list = client.lease.list.bind(client.lease)
  t.mock.method(client.lease, 'list', (...args: Parameters<typeof list>) => healed.then(() => list(...args)))
  t.mock.method(client.lease, 'timeToLive', () => Promise.reject(new Error('timed out')))
  await client.lease.grant({ ID: 1n, TTL: 86_400n })
  await client.kv.put({ key: Buffer.from('key'), lease: 1n })
  const writtenMs = Date.now()
  const hasSynced = () => Promise.resolve(statSync(`${folder}.prom`).mtimeMs > writtenMs + 1500 || undefined)
  await eventually('later syncs', WAIT_MS, hasSynced)
  const pointMs = await recoveryPointOf(folder)
  t.mock.restoreAll()
  network.emit('healed')
  assert.ok(pointMs <= writtenMs)
  await recoveryPointAfter(folder, writtenMs)
  await stop()
  assert.deepEqual(await stateOf((await restore(t, folder)).client), await stateOf(client))
})

void test('the leases of waiting changes are fetched together, and a slow poll does not hold up the recovery point', async (t) => {
  const bench = new Workbench(t)
  const { client } = await bench.start({ dataDir: bench.path('data') })
  const folder = bench.path('backups')
  const { saved, stop } = keep(t, client, folder)
  await saved(1)
  await recoveryPointAfter(folder, 0)
  // The network delays the responses: the listing until the end, and the TTLs until all keys are written.
  const network = new EventEmitter()
  const [listing, written] = [once(network, 'listing'), once(network, 'written')]
  const list = client.lease.list.bind(client.lease)
  t.mock.method(client.lease, 'list', async (...args: Parameters<typeof list>) => {
    network.emit('listing')
    await once(args[0]!.signal!, 'abort')
    return list(...args)
  })
  const timeToLive = client.lease.timeToLive.bind(client.lease)
  let [inFlight, roundTrips] = [0, 0]
  t.mock.method(client.lease, 'timeToLive', async (...args: Parameters<typeof timeToLive>) => {
    if (inFlight++ === 0) roundTrips++
    await written
    return timeToLive(...args).finally(() => inFlight--)
  })
  await listing
  for (let id = 1n; id <= 30n; id++) {
    await client.lease.grant({ ID: id, TTL: 600n + id })
    await client.kv.put({ key: Buffer.from(`key${id}`), lease: id })
  }
  network.emit('written')
  await recoveryPointAfter(folder, Date.now())
  await stop()
  t.mock.restoreAll()
  assert.ok(roundTrips < 10, `${roundTrips} round trips`)
  assert.deepEqual(await stateOf((await restore(t, folder)).client), await stateOf(client))
})

void test('a change file is created only when the changes before it are durable', async (t) => {
  const bench = new Workbench(t)
  const { client } = await bench.start({ dataDir: bench.path('data') })
  const folder = bench.path('backups')
  const calls: string[] = []
  const open = systemDisk.open.bind(systemDisk)
  t.mock.method(systemDisk, 'open', (...args: Parameters<typeof open>) => {
    const file = open(...args)
    if (!file.path.startsWith(folder) || !file.path.endsWith('.changes')) return file
    if (args[1] === 'replace') calls.push('create')
    const datasync = file.datasync.bind(file)
    file.datasync = () => datasync().then(() => void calls.push('sync'))
    return file
  })
  const first = keep(t, client, folder)
  await first.saved(1)
  await first.stop()
  assert.match(calls.splice(0).join(' '), /^create (sync )+create/)
  await client.kv.put({ key: Buffer.from('key') })
  await keep(t, client, folder).saved(2)
  assert.match(calls.join(' '), /^sync create/)
})

void test('a rotation that a power failure interrupted under an earlier release is not a gap', async (t) => {
  const folder = copyOfOlder(t)
  const path = await addRevision(folder, 1n, 10)
  writeFileSync(join(folder, '21000101T000000.000Z-15.changes'), '')
  const { stdout, stderr } = await etcdutlWell('snapshot', 'status', folder)
  assert.match(stdout, / to 10 /)
  assert.match(stderr, /incomplete write/)
  truncateSync(path, 100)
  assert.match(await failedRestore(t, folder), /-9.changes is corrupt.*--rev=9 /)
  rmSync(path)
  assert.match(await failedRestore(t, folder), /--rev=9 /)
})
