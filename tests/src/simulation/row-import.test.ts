// The simulated members exchange bbolt files, so this is where the import of a row stream meets the faults of a disk.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { importRows, writeConsistentIndex } from '@etcd-ts/backend'
import { SimClock, isDiskFull } from '@etcd-ts/platform'
import { SeededRandom, SimBackendFile, SimCrashError, SimDisk } from '@etcd-ts/testkit'

const TARGET = '/snap/7.snap.db'

/** Its rows are enough for a sync before the last one. */
async function* stream(): AsyncGenerator<Uint8Array> {
  const sender = new SimBackendFile().open({ clock: new SimClock(), onWriteFailed: assert.ifError })
  for (let i = 0; i < 5; i++) sender.put('key', Buffer.of(i + 1), Buffer.alloc(1_100_000, i + 1))
  writeConsistentIndex(sender, { index: 7, term: 1 })
  yield* (await sender.exportRows()).chunks()
}

function newDisk(capacityBytes = Infinity): SimDisk {
  const disk = new SimDisk({ capacityBytes })
  disk.makeDirectory('/snap')
  disk.syncDirectoryNow('/')
  return disk.kill()
}

async function withoutFaults(): Promise<{ calls: number; file: Buffer }> {
  const disk = newDisk()
  assert.equal(await importRows(disk, stream(), TARGET), 7)
  const { calls } = disk
  return { calls, file: Buffer.from(disk.crash(new SeededRandom(1)).readFile(TARGET)) }
}

void test('after a power loss at any point, an imported database is complete or absent', async () => {
  const { calls, file } = await withoutFaults()
  const seen = new Set<boolean>()
  // The last call syncs the directory, and the one before it renames the file.
  for (let seed = 1; seed <= calls + 10; seed++) {
    const call = seed <= calls ? seed : calls - (seed % 2)
    const disk = newDisk()
    disk.crashAtCall(call)
    await assert.rejects(importRows(disk, stream(), TARGET), SimCrashError)
    const found = disk.crash(new SeededRandom(seed))
    seen.add(found.exists(TARGET))
    if (found.exists(TARGET)) assert.ok(file.equals(found.readFile(TARGET)), `call ${call}`)
    for (const name of found.list('/snap')) assert.match(name, /^(tmp\.|7\.snap\.db$)/)
  }
  assert.equal(seen.size, 2)
})

void test('an import reports any failed call, and leaves no file', async () => {
  const { calls } = await withoutFaults()
  for (let call = 1; call <= calls; call++) {
    const disk = newDisk()
    disk.injectFaults(({ number }) => (number === call ? { code: 'EIO' } : undefined))
    await assert.rejects(importRows(disk, stream(), TARGET), { code: 'EIO' }, `call ${call}`)
    assert.deepEqual(disk.list('/snap'), [], `call ${call}`)
  }
})

void test('an import stops before the disk is full', async () => {
  const disk = newDisk((await withoutFaults()).file.length)
  await assert.rejects(importRows(disk, stream(), TARGET), isDiskFull)
  assert.deepEqual(disk.list('/snap'), [])
})
