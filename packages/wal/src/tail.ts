/**
 * Decides whether invalid frames at the end of a WAL are a torn write or corruption.
 *
 * A torn write was never acknowledged, so the WAL can be truncated to the last valid frame. Corruption may have hit
 * acknowledged entries, which truncation would lose, so the WAL must be rejected. The decision uses only the bytes,
 * because the disk may have been moved to another machine.
 *
 * A torn write leaves a frame with an unwritten part: the file or its content ends early, or a sector is still zero.
 * Sector writes are assumed to be atomic, so any other invalid frame is corruption, as it is for etcd.
 *
 * Any subset of the unsynced sectors may survive a power failure, so valid frames after a gap prove nothing by
 * themselves. They prove corruption only if they show that the gap had been synced.
 */
import { raftpb } from '@etcd-ts/api'
import { FRAME_ALIGN, type FrameProblem, FrameReader, RecordType } from './frame.ts'

export const SECTOR_BYTES = 512

export interface Tail {
  /** The content of the last segment. */
  readonly bytes: Uint8Array
  /** If `bytes` is only a part of the segment, its offset in the file: a multiple of the sector size. */
  readonly origin?: number
  /** The offset of the first invalid frame in `bytes`. */
  readonly offset: number
  readonly crc: number | undefined
  readonly problem: FrameProblem
  /** Index of the last entry or snapshot before `offset`. */
  readonly lastIndex: number
}

export type TailVerdict =
  /** Only zeros follow. */
  | { readonly kind: 'clean' }
  /** The last write was incomplete. */
  | { readonly kind: 'torn' }
  | { readonly kind: 'corrupt'; readonly evidence: string }

export function judgeTail(tail: Tail): TailVerdict {
  const { bytes, offset, problem } = tail
  const contentEnd = endOfContent(bytes, offset)
  if (contentEnd === offset && problem === 'zero length') return { kind: 'clean' }
  const evidence = frameCorruption(tail, contentEnd) ?? proofOfSync(tail, contentEnd)
  return evidence === undefined ? { kind: 'torn' } : { kind: 'corrupt', evidence }
}

/** Returns evidence that the invalid frame is corrupt, or undefined if an unwritten part explains it. */
function frameCorruption(tail: Tail, contentEnd: number): string | undefined {
  const { bytes, offset, crc, problem } = tail
  if (problem === 'zero length') {
    return isZeroToSectorEnd(bytes, offset) ? undefined : 'the length is zero, but bytes follow in its sector'
  }
  const reader = new FrameReader(bytes, crc)
  reader.end = offset
  if (reader.isLengthWrong()) return 'the record is intact, its length is not'
  // A length field never spans sectors, so a torn write leaves it either intact or zero. Stray bytes at the very end
  // are truncated, as in etcd.
  const [behind] = reader.isLengthImpossible() ? framesAfter(tail, contentEnd) : []
  if (behind !== undefined)
    return `the length is invalid, and a valid frame follows at offset ${behind.offset}`
  if (problem === 'incomplete') return undefined
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const recordEnd = offset + FRAME_ALIGN + view.getUint32(offset, true)
  if (contentEnd < recordEnd) return undefined
  for (let at = offset + FRAME_ALIGN; at < recordEnd; at = sectorEnd(at)) {
    if (isZeroToSectorEnd(bytes, at)) return undefined
  }
  return problem === 'wrong crc' ? 'crc mismatch' : 'malformed frame'
}

/**
 * Looks for a hard state that commits an entry in or after the gap and is followed by another frame. `Wal.append`
 * writes such a state only after the entry is synced. etcd may write both together, but syncs before it writes
 * anything more.
 */
function proofOfSync(tail: Tail, contentEnd: number): string | undefined {
  // The entry after the last valid one was in or after the gap, if it was written at all.
  let lowestAfter = tail.lastIndex + 1
  for (const { offset, entryIndex, committed, isFollowed } of framesAfter(tail, contentEnd)) {
    if (entryIndex !== undefined) lowestAfter = Math.min(lowestAfter, entryIndex)
    if (isFollowed && committed !== undefined && committed >= lowestAfter) {
      return `the frame at offset ${offset} says that index ${committed} had been committed`
    }
  }
  return undefined
}

function sectorEnd(at: number): number {
  return at - (at % SECTOR_BYTES) + SECTOR_BYTES
}

function isZeroToSectorEnd(bytes: Uint8Array, start: number): boolean {
  return bytes.subarray(start, sectorEnd(start)).every((byte) => byte === 0)
}

/** Trailing zeros are compared in blocks. A bytewise loop over them would take longer than the rest of startup. */
const ZEROS = new Uint8Array(4096)

/** Returns the offset after the last non-zero byte, but at least `from`. */
export function endOfContent(bytes: Uint8Array, from: number): number {
  let end = bytes.length
  while (end - ZEROS.length >= from && Buffer.compare(bytes.subarray(end - ZEROS.length, end), ZEROS) === 0)
    end -= ZEROS.length
  while (end > from && bytes[end - 1] === 0) end--
  return end
}

interface FrameAfter {
  readonly offset: number
  /** Whether the next frame continues its CRC chain. */
  isFollowed: boolean
  /** Set if the frame holds an entry. */
  readonly entryIndex: number | undefined
  /** The commit index, if the frame holds a hard state. */
  readonly committed: number | undefined
}

/** Finds well-formed frames at any aligned offset after the invalid one. */
function framesAfter({ bytes, origin = 0, offset }: Tail, contentEnd: number): FrameAfter[] {
  const found: FrameAfter[] = []
  const reader = new FrameReader(bytes, undefined)
  for (let at = offset + FRAME_ALIGN; at < contentEnd;) {
    reader.end = at
    reader.crc = undefined
    let before: FrameAfter | undefined
    while (reader.next() === undefined) {
      const frame = describe(reader, origin)
      if (before !== undefined) before.isFollowed = true
      found.push(frame)
      before = frame
    }
    at = before === undefined ? at + FRAME_ALIGN : reader.end
  }
  return found
}

function describe(reader: FrameReader, origin: number): FrameAfter {
  let entryIndex: number | undefined
  let committed: number | undefined
  try {
    const { type, bytes, dataStart, dataEnd } = reader
    if (type === RecordType.entry) entryIndex = raftpb.Entry.decode(bytes, dataStart, dataEnd).index
    else if (type === RecordType.state) committed = raftpb.HardState.decode(bytes, dataStart, dataEnd).commit
  } catch {
    // A well-formed frame with undecodable content still proves that something was written.
  }
  return { offset: origin + reader.start, isFollowed: false, entryIndex, committed }
}
