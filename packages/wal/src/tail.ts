/**
 * Decides why the last frames of a log are not valid: because a write was cut off, or because of damage.
 *
 * A write that was cut off was never acknowledged, so the log can continue from the last valid frame. Damage may have hit
 * acknowledged entries. To cut them off would lose them, so the log must not be used. Only the bytes decide, because the disk may
 * have moved to another machine since:
 *
 * - A write that was cut off leaves a frame with a part that was never written: the file or its content ends early, or a sector
 *   is still zero. A disk writes a sector whole or not at all, so any other invalid frame is damage, as it is for etcd.
 * - After a loss of power any of the unsynced sectors may survive, so valid frames after a gap prove nothing by themselves. But
 *   they prove damage if they show that the gap had been synced.
 */
import { raftpb } from '@etcd-ts/api'
import { FRAME_ALIGN, type FrameProblem, FrameReader, RecordType } from './frame.ts'

const SECTOR_BYTES = 512

export interface Tail {
  /** The content of the last segment. */
  readonly bytes: Uint8Array
  /** Where the first invalid frame starts. */
  readonly offset: number
  /** The CRC over all valid frames. */
  readonly crc: number | undefined
  readonly problem: FrameProblem
  /** Index of the last entry or snapshot before `offset`. */
  readonly lastIndex: number
}

export type TailVerdict =
  /** Nothing but zeros follows. */
  | { readonly kind: 'clean' }
  /** A write was cut off. */
  | { readonly kind: 'torn' }
  | { readonly kind: 'damaged'; readonly evidence: string }

export function judgeTail(tail: Tail): TailVerdict {
  const { bytes, offset, problem } = tail
  const contentEnd = endOfContent(bytes, offset)
  if (contentEnd === offset && problem === 'zero length') return { kind: 'clean' }
  const evidence = faultOfFrame(tail, contentEnd) ?? proofOfSync(tail, contentEnd)
  return evidence === undefined ? { kind: 'torn' } : { kind: 'damaged', evidence }
}

/** Says what is wrong with the invalid frame, unless it is only that a part was never written. */
function faultOfFrame(tail: Tail, contentEnd: number): string | undefined {
  const { bytes, offset, crc, problem } = tail
  if (problem === 'zero length') {
    return isZeroToSectorEnd(bytes, offset) ? undefined : 'the length is zero, but bytes follow in its sector'
  }
  const reader = new FrameReader(bytes, crc)
  reader.end = offset
  if (reader.isLengthWrong()) return 'the record is intact, its length is not'
  // A length field lies within one sector, so a write leaves it whole or zero. Stray bytes at the very end are cut off, as by etcd.
  const [behind] = reader.isLengthImpossible() ? framesBehind(tail, contentEnd) : []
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
 * Looks for a hard state that commits an entry in or after the gap, and that another frame follows. This log writes such a state
 * only after the sync of the entry (see `Wal.append`). etcd may write both at once, but syncs before it writes more.
 */
function proofOfSync(tail: Tail, contentEnd: number): string | undefined {
  // The entry after the last valid one was in or after the gap, if it was written at all.
  let lowestBehind = tail.lastIndex + 1
  for (const { offset, entryIndex, committed, isFollowed } of framesBehind(tail, contentEnd)) {
    if (entryIndex !== undefined) lowestBehind = Math.min(lowestBehind, entryIndex)
    if (isFollowed && committed !== undefined && committed >= lowestBehind) {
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

/** A log ends with many zeros, which are compared as a whole: a loop over them takes longer than the rest of a start. */
const ZEROS = new Uint8Array(4096)

/** Returns the offset after the last byte that is not zero, and at least `from`. */
function endOfContent(bytes: Uint8Array, from: number): number {
  let end = bytes.length
  while (end - ZEROS.length >= from && Buffer.compare(bytes.subarray(end - ZEROS.length, end), ZEROS) === 0)
    end -= ZEROS.length
  while (end > from && bytes[end - 1] === 0) end--
  return end
}

interface FrameBehind {
  readonly offset: number
  /** Whether another frame continues its CRC. */
  isFollowed: boolean
  /** Index of the entry, if it holds one. */
  readonly entryIndex: number | undefined
  /** The commit index, if it holds a hard state. */
  readonly committed: number | undefined
}

/** Finds well-formed frames after the one at the tail's offset, wherever they start. */
function framesBehind({ bytes, offset }: Tail, contentEnd: number): FrameBehind[] {
  const found: FrameBehind[] = []
  const reader = new FrameReader(bytes, undefined)
  for (let at = offset + FRAME_ALIGN; at < contentEnd;) {
    reader.end = at
    reader.crc = undefined
    let before: FrameBehind | undefined
    while (reader.next() === undefined) {
      const frame = describe(reader)
      if (before !== undefined) before.isFollowed = true
      found.push(frame)
      before = frame
    }
    at = before === undefined ? at + FRAME_ALIGN : reader.end
  }
  return found
}

function describe(reader: FrameReader): FrameBehind {
  let entryIndex: number | undefined
  let committed: number | undefined
  try {
    const { type, bytes, dataStart, dataEnd } = reader
    if (type === RecordType.entry) entryIndex = raftpb.Entry.decode(bytes, dataStart, dataEnd).index
    else if (type === RecordType.state) committed = raftpb.HardState.decode(bytes, dataStart, dataEnd).commit
  } catch {
    // The frame is well-formed, but its content is not. It still proves that something was written.
  }
  return { offset: reader.start, isFollowed: false, entryIndex, committed }
}
