import assert from 'node:assert/strict'
import test from 'node:test'
import { SimDisk } from '@etcd-ts/testkit'
import { FrameReader } from './frame.ts'
import { READ_BYTES, readFrames } from './read-frames.ts'
import { judgeTail } from './tail.ts'
import { Wal } from './wal.ts'

const DIR = '/wal'
const FIRST = `${DIR}/0000000000000000-0000000000000000.wal`
const START = { index: 0, term: 0 }

/** A log with an entry of each size, each followed by a hard state that commits the one before. */
async function logOf(sizes: readonly number[], segmentBytes: number) {
  const disk = new SimDisk()
  const wal = Wal.create(disk, DIR, { metadata: Uint8Array.of(8, 1, 16, 2), segmentBytes })
  const entries = sizes.map((size, i) => ({
    type: 0 as const,
    term: 1,
    index: i + 1,
    data: new Uint8Array(size).fill(1 + (i % 200)),
  }))
  for (const entry of entries) {
    wal.append({ term: 1, vote: 1n, commit: entry.index - 1 }, [entry])
    await wal.sync()
  }
  await wal.close()
  return { disk, entries }
}

function assertEndsAsIfReadWhole(bytes: Uint8Array, message: string): string {
  const whole = new FrameReader(bytes, undefined)
  const starts: number[] = []
  let problem = whole.next()
  for (; problem === undefined; problem = whole.next()) starts.push(whole.start)
  const { end: offset, crc } = whole
  const verdict = judgeTail({ bytes, offset, crc, problem, lastIndex: 1 })

  const disk = new SimDisk()
  disk.writeFile('/segment', bytes)
  const taken: number[] = []
  const end = readFrames(disk, '/segment', undefined, {
    take: (reader, origin) => void taken.push(origin + reader.start),
    lastIndex: () => 1,
  })
  assert.deepEqual({ ...end, taken }, { offset, crc, problem, verdict, taken: starts }, message)
  return verdict.kind
}

void test('a segment is read through a buffer of 1 MiB', async () => {
  const { disk } = await logOf(Array<number>(300).fill(20_000), 16 * READ_BYTES)
  const sizes = new Set<number>()
  const { verdict } = readFrames(disk, FIRST, undefined, {
    take: (reader) => void sizes.add(reader.bytes.buffer.byteLength),
    lastIndex: () => 0,
  })
  assert.deepEqual(verdict, { kind: 'clean' })
  assert.deepEqual([...sizes], [2 ** 20])
})

void test('entries that span reads, or exceed the buffer, keep their data', async () => {
  const sizes = [10, 20_000, READ_BYTES - 20_500, 900, READ_BYTES, 3 * READ_BYTES + 1, 17_000, 700_000, 5]
  const { disk, entries } = await logOf(sizes, 16 * READ_BYTES)
  assert.deepEqual(Wal.read(disk, DIR, START).entries, entries)
})

void test('the verdict does not depend on where a read ends', async () => {
  const verdicts = new Set<string>()
  // Over these sizes, each part of the small frames comes to lie on the end of the first read.
  for (let size = READ_BYTES - 224; size <= READ_BYTES - 64; size += 8) {
    const { disk } = await logOf([size, 20, 600, 600], 3 * READ_BYTES)
    const intact = new Uint8Array(3 * READ_BYTES)
    intact.set(disk.readFile(FIRST))
    const flipped = (at: number): Uint8Array => intact.with(at, intact[at]! ^ 0x10)
    const cases = {
      intact,
      'cut with the read': intact.subarray(0, READ_BYTES),
      'cut after the read': intact.subarray(0, READ_BYTES + 3),
      'zeros after the read': intact.slice().fill(0, READ_BYTES),
      'a lost sector': intact.slice().fill(0, READ_BYTES, READ_BYTES + 512),
      'a bit before the end of the read': flipped(READ_BYTES - 6),
      'a bit after the end of the read': flipped(READ_BYTES + 4),
      'a bit at the end of the file': flipped(intact.length - 1),
    }
    for (const [name, bytes] of Object.entries(cases))
      verdicts.add(assertEndsAsIfReadWhole(bytes, `${name}, after an entry of ${size} bytes`))
  }
  assert.deepEqual([...verdicts].toSorted(), ['clean', 'corrupt', 'torn'])
})
