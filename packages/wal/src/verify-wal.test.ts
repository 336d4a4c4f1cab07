import assert from 'node:assert/strict'
import test from 'node:test'
import { raftpb } from '@etcd-ts/api'
import { type RetryWhileFull, isDiskFull } from '@etcd-ts/platform'
import { SeededRandom, SimDisk, seeds, underSeed } from '@etcd-ts/testkit'
import { type Entry, FrameReader } from './frame.ts'
import { verifyWal } from './verify-wal.ts'
import { Wal } from './wal.ts'

const DIR = '/data/member/wal'
const STEP_BYTES = 256 << 10
const metadata = Uint8Array.of(8, 1, 16, 2)

function append(wal: Wal, sizeBytes: number): void {
  const index = wal.appendedIndex + 1
  const data = new Uint8Array(sizeBytes).fill(0x55)
  const entry: Entry = { type: raftpb.EntryType.EntryNormal, term: 1, index, data }
  wal.append({ term: 1, vote: 0x8e9e05c52164694dn, commit: index }, [entry])
}

/** Writes one synced entry of each size. @returns the paths of the segments too */
async function written(sizes: readonly number[], segmentBytes: number): Promise<[SimDisk, string[]]> {
  const disk = new SimDisk()
  const wal = Wal.create(disk, DIR, { metadata, segmentBytes })
  for (const size of sizes) {
    append(wal, size)
    await wal.sync()
  }
  await wal.close()
  return [disk, disk.list(DIR).map((name) => `${DIR}/${name}`)]
}

function* framesOf(disk: SimDisk, path: string): Generator<FrameReader> {
  const reader = new FrameReader(disk.readFile(path), undefined)
  while (reader.next() === undefined) yield reader
}

function assertCorrupt(disk: SimDisk, path: string, offset: number): void {
  const message = new RegExp(`^wal: ${path}: offset ${offset}: corrupt: `)
  assert.throws(() => [...verifyWal(disk, DIR)], { name: 'WalError', reason: 'corrupt', message })
}

void test('a WAL is read whole in bounded steps, even if its records are larger', async () => {
  const [disk, paths] = await written([10, 900_000, 200_000, 200_000, 10, 700_000, 300_000, 10], 1e6)
  const steps = [...verifyWal(disk, DIR)]
  const sum = (sizes: number[]): number => sizes.reduce((a, b) => a + b)
  assert.ok(Math.max(...steps) <= STEP_BYTES)
  assert.ok(sum(steps) >= sum(paths.map((path) => disk.stat(path)!.sizeBytes)))
})

void test('a flipped bit in any frame is reported with its file and offset', async () => {
  const [disk, paths] = await written([10, 300_000, 100_000, 10, 100_000, 270_000, 10, 10], 400_000)
  assert.equal(paths.length, 2)
  for (const path of paths) {
    for (const { start, dataEnd } of framesOf(disk, path)) {
      // The length, the type, and the last byte of the record. No record precedes the first to check its CRC.
      const isFirst = path === paths[0] && start === 0
      for (const at of isFirst ? [start] : [start, start + 3, start + 9, dataEnd - 1]) {
        disk.damage(path, at, (byte) => byte ^ 1)
        assertCorrupt(disk, path, start)
        disk.damage(path, at, (byte) => byte ^ 1)
      }
    }
  }
})

void test('a zeroed page among committed entries is reported in every segment', async () => {
  const [disk, paths] = await written(Array<number>(19).fill(40_000), 400_000)
  for (const path of paths) {
    const bytes = disk.readFile(path).slice()
    const offset = Array.from(framesOf(disk, path), ({ start }) => start).findLast((at) => at < 299_008)!
    disk.writeFile(path, bytes.slice().fill(0, 299_008, 303_104))
    assertCorrupt(disk, path, offset)
    disk.writeFile(path, bytes)
  }
})

void test('a segment that has lost its last record breaks the chain, but a purged one does not', async () => {
  const [disk, paths] = await written([2000, 2000, 2000], 1000)
  const last = Array.from(framesOf(disk, paths[1]!), ({ start }) => start).at(-1)
  disk.writeFile(paths[1]!, disk.readFile(paths[1]!).slice(0, last))
  assertCorrupt(disk, paths[2]!, 0)
  disk.unlink(paths[1]!)
  assert.doesNotThrow(() => [...verifyWal(disk, DIR)])
})

void test('appends, cuts, purges, a full disk and a crash are not corruption, for each seed', async () => {
  for (const seed of seeds({ ci: 20, local: 5 })) {
    await underSeed(seed, async () => {
      const random = new SeededRandom(seed)
      const disk = new SimDisk()
      let pass = verifyWal(disk, DIR)
      const verifySome = (): void => {
        for (let steps = random.below(4); steps > 0; steps--)
          if (pass.next().done) pass = verifyWal(disk, DIR)
      }
      const retryWhileFull: RetryWhileFull = async (write) => {
        for (;;) {
          await Promise.resolve()
          verifySome()
          try {
            return await write()
          } catch (error) {
            if (!isDiskFull(error)) throw error
          }
        }
      }
      const segmentBytes = random.pick([2000, 300_000, 1_500_000])
      const wal = Wal.create(disk, DIR, { metadata, segmentBytes, retryWhileFull })
      disk.injectFaults(({ operation }) =>
        operation.startsWith('write') && random.chance(0.3)
          ? { code: 'ENOSPC', doneBytes: random.below(random.pick([12, 700, 400_000])) }
          : undefined,
      )
      for (let i = 0; i < 60; i++) {
        append(wal, random.below(random.pick([50, 50, 3000, 3000, 600_000])))
        verifySome()
        if (random.chance(0.5)) await wal.sync()
        wal.releaseTo(wal.durableIndex)
        if (random.chance(0.2)) await wal.purge({ keep: random.between(1, 3) })
        verifySome()
      }
      await wal.sync()
      disk.injectFaults(undefined)
      for (let i = 0; i < 5; i++) append(wal, random.below(3000))
      assert.doesNotThrow(() => [...verifyWal(disk.crash(random), DIR)])
    })
  }
})
