import assert from 'node:assert/strict'
import { join } from 'node:path'
import test from 'node:test'
import { DirectoryInUseError, SystemDisk } from '@etcd-ts/platform'
import { makeTempDir } from '@etcd-ts/testkit'
import { WalLock } from './wal-lock.ts'
import { Wal } from './wal.ts'

const disk = new SystemDisk({ isSynced: false })
const metadata = Uint8Array.of(8, 1, 16, 2)

void test('the two newest segments are locked while segments are cut and purged, and no others', async (t) => {
  const dir = makeTempDir(t)
  const lock = new WalLock(disk, dir)
  const wal = Wal.create(disk, dir, { metadata, segmentBytes: 1000, lock })
  const segments = (): string[] => disk.list(dir).filter((name) => name.endsWith('.wal'))
  const isLocked = (name: string): boolean => {
    const taken = disk.lockFile(join(dir, name), { call: 'fcntl', isShared: true })
    taken?.release()
    return taken === undefined
  }
  for (let index = 1; index <= 40; index++) {
    wal.append(undefined, [{ type: 0, term: 1, index, data: new Uint8Array(700).fill(1) }])
    // Several segments may wait for their names.
    if (index % 5 === 0) await wal.sync()
    wal.releaseTo(index)
    await wal.purge({ keep: index < 20 ? 100 : 1 })
    assert.deepEqual(segments().filter(isLocked), segments().slice(-2))
    assert.throws(() => new WalLock(disk, dir), DirectoryInUseError)
  }
  await wal.close()
  lock.release()
  new WalLock(disk, dir).release()
})

void test('of two that found no log, the later one neither creates nor opens one', async (t) => {
  const dir = makeTempDir(t)
  const [first, second] = [new WalLock(disk, dir), new WalLock(disk, dir)]
  await Wal.create(disk, dir, { metadata, lock: first }).close()
  assert.throws(() => Wal.create(disk, dir, { metadata, lock: second }), /already contains a WAL/)
  assert.throws(() => Wal.open(disk, dir, { index: 0, term: 0 }, { lock: second }), DirectoryInUseError)
  first.release()
})

void test('the first segment that another process is still writing is left alone', (t) => {
  const dir = makeTempDir(t)
  const draft = join(dir, '0.tmp')
  disk.writeFile(draft, Uint8Array.of(1))
  const other = disk.lockFile(draft, { call: 'fcntl', isShared: false })
  assert.throws(() => Wal.create(disk, dir, { metadata, lock: new WalLock(disk, dir) }), /is in use/)
  assert.equal(disk.stat(draft)?.sizeBytes, 1)
  other?.release()
})
