/** What the WAL reports as durable, compared with what a power loss leaves. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
// A simulated disk completes the WAL's background writes within the event-loop iteration.
import { setImmediate as written } from 'node:timers/promises'
import { SimClock, SimDisk } from '@etcd-ts/testkit'
import type { Entry } from './frame.ts'
import { SECTOR_BYTES } from './tail.ts'
import { Wal } from './wal.ts'

const DIR = '/wal'
const START = { index: 0, term: 0 }
const metadata = Uint8Array.of(8, 1, 16, 2)
const confState = { voters: [1n, 2n, 3n] }

const entry = (index: number, term = 1, sizeBytes = 20): Entry => ({
  type: 0,
  term,
  index,
  data: new Uint8Array(sizeBytes).fill(1),
})
const durableTerms = (disk: SimDisk): number[] =>
  Wal.read(disk.durableCopy(), DIR, START).entries.map(({ term }) => term)

void test('a sync does not cover the entries and the vote that are written while it runs', async () => {
  const disk = new SimDisk()
  const wal = Wal.create(disk, DIR, { metadata })
  const [first, second] = [
    { term: 1, vote: 1n, commit: 0 },
    { term: 2, vote: 2n, commit: 0 },
  ]
  wal.append(first, [entry(1), entry(2)])
  const synced = wal.sync()
  wal.append(second, [entry(2, 2)])
  await synced
  assert.deepEqual([wal.durableIndex, wal.durableState], [1, first])
  await wal.sync()
  assert.deepEqual([wal.durableIndex, wal.durableState], [2, second])
  assert.deepEqual(durableTerms(disk), [1, 2])
})

void test('a sync covers every segment that was started since the previous one', async () => {
  const disk = new SimDisk()
  const wal = Wal.create(disk, DIR, { metadata, segmentBytes: 1000 })
  for (const next of [entry(1, 1, 1000), entry(2, 2, 1000), entry(3, 3)]) wal.append(undefined, [next])
  await wal.sync()
  assert.deepEqual(durableTerms(disk), [1, 2, 3])
})

void test('a sync whose latency is measured reaches the disk too', async () => {
  const disk = new SimDisk()
  const wal = Wal.create(disk, DIR, { metadata, syncs: { clock: new SimClock(), observe: () => {} } })
  wal.append(undefined, [entry(1)])
  await wal.sync()
  assert.deepEqual(durableTerms(disk), [1])
})

void test('a failed sync is not retried by a WAL that waits for a full disk', async () => {
  const disk = new SimDisk()
  const wal = Wal.create(disk, DIR, { metadata, retryWhileFull: async (write) => write() })
  let syncs = 0
  disk.injectFaults(({ operation }) =>
    operation === 'datasync' && ++syncs === 1 ? { code: 'EIO' } : undefined,
  )
  wal.append(undefined, [], { index: 9, term: 1, confState })
  await assert.rejects(wal.sync(), { reason: 'failed' })
})

void test('the initial entries are durable when create returns', () => {
  const disk = new SimDisk()
  const content = { entries: [entry(1), entry(2, 2)], hardState: { term: 2, vote: 0n, commit: 2 } }
  Wal.create(disk, DIR, { metadata, content })
  assert.deepEqual(durableTerms(disk), [1, 2])
})

void test('open syncs what a killed process left in the page cache', async () => {
  const killed = new SimDisk()
  Wal.create(killed, DIR, { metadata }).append(undefined, [entry(1)])
  await written()
  const disk = killed.kill()
  assert.equal(Wal.open(disk, DIR, START).wal.durableIndex, 1)
  assert.deepEqual(durableTerms(disk), [1])
})

void test('a snapshot inside an unsynced tail is durable before its commit index is written', async () => {
  const disk = new SimDisk()
  const wal = Wal.create(disk, DIR, { metadata })
  const snapshot = { index: 2, term: 2, confState }
  wal.append({ term: 1, vote: 0n, commit: 0 }, [entry(1), entry(2), entry(3)])
  wal.append({ term: 2, vote: 0n, commit: 2 }, [], snapshot)
  await written()
  assert.equal(Wal.read(disk.durableCopy(), DIR, START).hardState?.commit, 0)
  assert.equal(Wal.read(disk, DIR, snapshot).hardState?.commit, 2)
})

void test('a received snapshot is valid even if the entries written with it are torn', async () => {
  const disk = new SimDisk()
  const point = { index: 9, term: 2 }
  const entries = [entry(10, 2), entry(11, 2, SECTOR_BYTES)]
  Wal.create(disk, DIR, { metadata }).append({ term: 2, vote: 0n, commit: 9 }, entries, {
    ...point,
    confState,
  })
  await written()
  loseSecondSector(disk)
  assert.deepEqual(Wal.snapshotsIn(disk, DIR), [START, point])
})

for (const { name, commit } of [
  { name: 'is a torn write if only earlier entries are committed', commit: 1 },
  { name: 'is corruption if that entry is committed', commit: 2 },
]) {
  void test(`for a reader that starts at the last segment, a gap in its first entry ${name}`, async () => {
    const disk = new SimDisk()
    const wal = Wal.create(disk, DIR, { metadata, segmentBytes: 4000 })
    wal.append(undefined, [entry(1, 1, 4000)])
    wal.append(undefined, [entry(2, 1, 3 * SECTOR_BYTES)])
    await wal.sync()
    wal.append({ term: 1, vote: 0n, commit }, [])
    wal.append(undefined, [entry(3)])
    await written()
    loseSecondSector(disk)
    if (commit === 1) assert.deepEqual(Wal.snapshotsIn(disk, DIR, 2), [])
    else assert.throws(() => Wal.snapshotsIn(disk, DIR, 2), /index 2 had been committed/)
  })
}

/** Zeroes that sector of the last segment. */
function loseSecondSector(disk: SimDisk): void {
  const path = `${DIR}/${disk.list(DIR).at(-1)}`
  disk.writeFile(path, disk.readFile(path).fill(0, SECTOR_BYTES, 2 * SECTOR_BYTES))
}
