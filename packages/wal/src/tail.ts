/**
 * Decides why the last frames of a log are not valid: because a write was cut off, or because of damage.
 *
 * A write that was cut off was never acknowledged, so the log can continue from the last valid frame. Damage may have hit
 * acknowledged entries. To cut them off would lose them silently, so the log must not be used. These rules decide:
 *
 * - When a process ends, the file has every write that the process finished, and the first part of the one it was in. So no
 *   written bytes come after missing ones. It is damage if valid frames follow, if anything follows a length of zero, or if a
 *   record is intact except for its length.
 * - When a machine loses power, any of the unsynced sectors may survive. Valid frames after a gap then prove nothing by
 *   themselves. But they prove damage if one of them says that an entry in or after the gap was committed: the log writes a
 *   commit index only after it has synced the entries up to it (see `Wal.append`), and a sync covers everything before it.
 *
 * `Disk.mayHaveLostPower` tells which of the two rules applies.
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
  readonly mayHaveLostPower: boolean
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
  const behind = framesBehind(tail, contentEnd)
  if (tail.mayHaveLostPower) return judgeAfterPowerLoss(tail, behind)
  if (behind.length > 0) return damaged(`a valid frame follows at offset ${behind[0]!.offset}`)
  if (problem === 'zero length')
    return damaged(`the length is zero, but bytes follow up to offset ${contentEnd}`)
  const reader = new FrameReader(bytes, tail.crc)
  reader.end = offset
  if (reader.isLengthWrong()) return damaged('the record is intact, its length is not')
  if (problem === 'incomplete' || isCutOff(tail, contentEnd)) return { kind: 'torn' }
  return damaged(problem === 'wrong crc' ? 'crc mismatch' : 'malformed frame')
}

function damaged(evidence: string): TailVerdict {
  return { kind: 'damaged', evidence }
}

function judgeAfterPowerLoss(tail: Tail, behind: readonly FrameBehind[]): TailVerdict {
  // The entry after the last valid one was in or after the gap, if it was written at all.
  let lowestBehind = tail.lastIndex + 1
  for (const frame of behind) {
    if (frame.entryIndex !== undefined) lowestBehind = Math.min(lowestBehind, frame.entryIndex)
    if (frame.isLinked && frame.committed !== undefined && frame.committed >= lowestBehind) {
      return damaged(
        `the frame at offset ${frame.offset} says that index ${frame.committed} had been committed`,
      )
    }
  }
  return { kind: 'torn' }
}

/** Whether the content ends within the frame at `offset`, or one of the frame's sectors was never written. */
function isCutOff({ bytes, offset }: Tail, contentEnd: number): boolean {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
  const recordEnd = offset + FRAME_ALIGN + view.getUint32(offset, true)
  if (contentEnd < recordEnd) return true
  for (let at = offset + FRAME_ALIGN; at < recordEnd;) {
    const next = Math.min(at - (at % SECTOR_BYTES) + SECTOR_BYTES, recordEnd)
    if (isZero(bytes, at, next)) return true
    at = next
  }
  return false
}

function isZero(bytes: Uint8Array, start: number, end: number): boolean {
  for (let at = start; at < end; at++) if (bytes[at] !== 0) return false
  return true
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
  /** Whether its CRC fits that of the frame before or after it. */
  isLinked: boolean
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
      if (before !== undefined) {
        before.isLinked = true
        frame.isLinked = true
      }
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
  return { offset: reader.start, isLinked: false, entryIndex, committed }
}
