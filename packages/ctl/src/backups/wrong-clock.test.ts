// @tier ci
import assert from 'node:assert/strict'
import { readdirSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { BackupWriter, Backups, directoryStore } from '@etcd-ts/data-dir'
import { eventually, freeAfter, tier } from '@etcd-ts/testkit'
import { FillingDisk } from '../testing/backup-disk.ts'
import { MemoryIo } from '../testing/memory-io.ts'
import { WAIT_MS, Workbench } from '../testing/workbench.ts'
import { keepBackups } from './keep-backups.ts'

const HOUR_MS = 3_600_000
const YEAR_MS = 365 * 24 * HOUR_MS

/** A member, and a backup of it on a host whose clock is off by `offsetMs`. */
async function stage(t: TestContext) {
  const bench = new Workbench(t)
  const { client } = await bench.start({ dataDir: bench.path('data') })
  const dir = bench.path('backups')
  const clock = { offsetMs: 0 }
  const now = Date.now
  t.mock.method(Date, 'now', () => now() + clock.offsetMs)
  const start = (everyMs: number, keepMs: number) => {
    const io = new MemoryIo()
    const abort = new AbortController()
    const done = keepBackups({
      client,
      dir,
      everyMs,
      keepMs,
      timeoutMs: WAIT_MS,
      metricsFile: '',
      io,
      signal: abort.signal,
    })
    const stop = (): Promise<void> => {
      abort.abort()
      return done
    }
    freeAfter(t, stop)
    const count = (): number => io.stdout.split('\n').length - 1
    const saveMore = async (more: number): Promise<void> => {
      const wanted = count() + more
      await eventually('snapshots', WAIT_MS, () => Promise.resolve(count() >= wanted || undefined))
    }
    return { io, stop, saveMore }
  }
  const run = async (everyMs: number, keepMs: number, snapshots: number): Promise<void> => {
    const backup = start(everyMs, keepMs)
    await backup.saveMore(snapshots)
    await backup.stop()
  }
  const snapshots = (): string[] => readdirSync(dir).filter((name) => name.endsWith('.db'))
  return { client, dir, clock, start, run, snapshots }
}

for (const [name, offsetMs] of [
  ['ahead', YEAR_MS],
  ['behind', -YEAR_MS],
] as const) {
  const long = tier('long', name === 'behind')
  void test(`snapshots go on and expire during and after a clock that is a year ${name}`, long, async (t) => {
    const { clock, start, snapshots } = await stage(t)
    const backup = start(50, 50)
    for (const each of [0, offsetMs, 0]) {
      clock.offsetMs = each
      await backup.saveMore(2)
    }
    await backup.saveMore(1)
    await backup.stop()
    assert.ok(snapshots().length <= 3, snapshots().join())
  })

  void test(
    `a start with a clock that is a year ${name} deletes no snapshot, and nor does the next`,
    long,
    async (t) => {
      const { clock, run, snapshots } = await stage(t)
      await run(50, HOUR_MS, 2)
      const earlier = snapshots()
      for (const each of [offsetMs, 0]) {
        clock.offsetMs = each
        await run(50, HOUR_MS, 1)
        assert.deepEqual(snapshots().slice(0, earlier.length), earlier)
      }
    },
  )
}

void test('a snapshot under a clock that is behind is not restored for an earlier time', async (t) => {
  const { client, dir, clock, start, run } = await stage(t)
  const backup = start(HOUR_MS, Infinity)
  await backup.saveMore(1)
  const latest = async () => (await Backups.open(directoryStore(dir))).find()
  const progressAfter = (timeMs: number) =>
    eventually('a progress record', WAIT_MS, async () => (await latest()).timeMs > timeMs || undefined)
  const { revision } = await latest()
  const timeMs = Date.now() + 10
  await progressAfter(timeMs)
  await client.kv.put({ key: Buffer.from('later') })
  await progressAfter(Date.now())
  // The restart then finds a last record whose time is wrong too.
  clock.offsetMs = -YEAR_MS
  await eventually('a wrong record', WAIT_MS, async () => (await latest()).timeMs < timeMs || undefined)
  await backup.stop()
  await run(HOUR_MS, Infinity, 1)
  clock.offsetMs = 0
  const point = await (await Backups.open(directoryStore(dir))).find({ timeMs })
  assert.equal(point.revision, revision)
})

void test('a clock that is behind deletes no snapshot after the interval has been raised', async (t) => {
  const { clock, run, snapshots } = await stage(t)
  await run(50, HOUR_MS, 3)
  const earlier = snapshots()
  clock.offsetMs = -YEAR_MS
  await run(HOUR_MS, HOUR_MS, 1)
  assert.deepEqual(snapshots().slice(0, earlier.length), earlier)
})

void test('a snapshot that has inherited a name from the future counts from when it was written', async (t) => {
  const { dir, clock, run } = await stage(t)
  clock.offsetMs = YEAR_MS
  await run(HOUR_MS, Infinity, 1)
  clock.offsetMs = 0
  const backups = await Backups.open(directoryStore(dir))
  const writer = await BackupWriter.begin(backups, (await backups.lastChange())!, true)
  await writer.close()
  assert.ok(Math.abs(writer.snapshotMs - Date.now()) < HOUR_MS)
})

void test('progress is recorded again after a clock that was ahead', async (t) => {
  const { dir, clock, run } = await stage(t)
  await run(HOUR_MS, Infinity, 1)
  const backups = await Backups.open(directoryStore(dir))
  const writer = await BackupWriter.begin(backups, (await backups.lastChange())!, true)
  clock.offsetMs = YEAR_MS
  writer.writeProgress(Date.now())
  clock.offsetMs = 0
  const nowMs = Date.now()
  writer.writeProgress(nowMs)
  await writer.close()
  assert.equal((await backups.find()).timeMs, nowMs)
})

void test(
  'after a long pause, expired snapshots make room on a full disk, however few they are',
  tier('long'),
  async (t) => {
    const { dir, clock, start, run, snapshots } = await stage(t)
    await run(50, HOUR_MS, 2)
    clock.offsetMs = YEAR_MS
    new FillingDisk(t, dir).limit({ paths: /unfinished/, code: 'ENOSPC', roomBytes: 0 })
    start(50, HOUR_MS)
    await eventually('the removal', WAIT_MS, () => Promise.resolve(snapshots().length === 1 || undefined))
  },
)
