// Every database is built by `buildDataFile` and named by `replaceDatabase`. Here each of their disk calls crashes and fails.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { importRows, replaceDatabase, writeConsistentIndex } from '@etcd-ts/backend'
import { SimClock, crc32c, isDiskFull } from '@etcd-ts/platform'
import { SeededRandom, SimBackendFile, SimCrashError, SimDisk } from '@etcd-ts/testkit'

const TARGET = '/snap/db'
const RECEIVED = '/snap/7.snap.db'

/** Five rows are enough for a sync before the last one. */
async function* stream(rows: number): AsyncGenerator<Uint8Array> {
  const sender = new SimBackendFile().open({ clock: new SimClock(), onWriteFailed: assert.ifError })
  for (let i = 0; i < rows; i++) sender.put('key', Buffer.of(i + 1), Buffer.alloc(1_100_000, i + 1))
  writeConsistentIndex(sender, { index: 7, term: 1 })
  yield* (await sender.exportRows()).chunks()
}

/** Each file contains its own path. */
function diskWith(paths: readonly string[], capacityBytes = Infinity): SimDisk {
  const disk = new SimDisk({ capacityBytes })
  disk.makeDirectory('/snap')
  for (const path of paths) {
    const file = disk.open(path, 'create')
    file.writeAt(Buffer.from(path), 0)
    file.datasyncNow()
    file.close()
  }
  for (const dir of ['/', '/snap']) disk.syncDirectoryNow(dir)
  return disk.kill()
}

function contentOf(disk: SimDisk, path = TARGET): number | undefined {
  return disk.exists(path) ? crc32c(disk.readFile(path), 0, disk.stat(path)!.sizeBytes) : undefined
}

const build = async (disk: SimDisk, rows = 0): Promise<void> =>
  assert.equal(await importRows(disk, stream(rows), TARGET), 7)
const old = [TARGET, `${TARGET}-lock`]
const both = [...old, RECEIVED, `${RECEIVED}-lock`]
const leftovers = ['db.tmp.defragment', 'db.tmp.copy', 'tmp.new.db', 'tmp.new.db.tmp.rows'].map(
  (name) => `/snap/${name}`,
)

for (const { name, files, run, left = ['db'] } of [
  { name: 'building a new database', files: [], run: (disk: SimDisk) => build(disk, 5) },
  { name: 'building over a database and old drafts', files: [...old, ...leftovers], run: build },
  {
    name: 'renaming a closed database',
    files: both,
    run: (disk: SimDisk) => replaceDatabase(disk, RECEIVED, TARGET),
  },
  {
    name: 'renaming an open database',
    files: both,
    run: (disk: SimDisk) => {
      // Opening creates the lock file, whose rename alone may have survived a crash.
      if (!disk.exists(`${RECEIVED}-lock`)) disk.writeFile(`${RECEIVED}-lock`, Buffer.of(0))
      return replaceDatabase(disk, RECEIVED, TARGET, () => undefined)
    },
    left: ['db', 'db-lock'],
  },
]) {
  void test(`${name} leaves the old or the new one, whichever call crashes or fails`, async () => {
    const before = contentOf(diskWith(files))
    const healthy = diskWith(files)
    await run(healthy)
    const { calls } = healthy
    const after = contentOf(healthy)
    assert.notEqual(contentOf(healthy, `${TARGET}-lock`), contentOf(diskWith(old), `${TARGET}-lock`))
    const durable = healthy.crash(new SeededRandom(1))
    assert.deepEqual([contentOf(durable), durable.list('/snap')], [after, left])

    const seen = new Set<number | undefined>()
    // The last calls get more seeds, because they leave changes of the directory unsynced.
    for (let seed = 1; seed <= calls + 10; seed++) {
      const disk = diskWith(files)
      disk.crashAtCall(seed <= calls ? seed : calls - (seed % 2))
      await assert.rejects(run(disk), SimCrashError)
      const found = disk.crash(new SeededRandom(seed))
      seen.add(contentOf(found))
      for (const file of found.list('/snap'))
        assert.ok(/^(tmp\.|db$)/.test(file) || files.includes(`/snap/${file}`), file)
      if (files.length === 0 || contentOf(found) === after) continue
      await run(found)
      assert.deepEqual([contentOf(found), found.list('/snap')], [after, left], `repeated, seed ${seed}`)
    }
    assert.deepEqual(seen, new Set([before, after]))

    for (let call = 1; call <= calls; call++) {
      const disk = diskWith(files)
      disk.injectFaults(({ number }) => (number === call ? { code: 'EIO' } : undefined))
      await assert.rejects(run(disk), { code: 'EIO' }, `call ${call}`)
      assert.ok(seen.has(contentOf(disk)), `call ${call}`)
      for (const file of disk.list('/snap'))
        assert.ok(files.includes(`/snap/${file}`), `call ${call}: ${file}`)
    }
  })
}

void test('building stops before the disk is full', async () => {
  const large = diskWith([])
  await build(large)
  const disk = diskWith([], large.stat(TARGET)!.sizeBytes)
  await assert.rejects(build(disk), isDiskFull)
  assert.deepEqual(disk.list('/snap'), [])
})
