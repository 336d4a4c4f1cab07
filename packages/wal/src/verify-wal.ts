/**
 * Verifies the WAL of a running member in small steps.
 *
 * A segment gets its name only after its predecessor is complete, so all but the last one in a listing can only be
 * purged. In the last one, valid frames never change, and the bytes after them may change between any two steps.
 */
import { join } from 'node:path'
import type { Disk } from '@etcd-ts/platform'
import { FRAME_ALIGN, FrameReader } from './frame.ts'
import { lastIndexAfter, takeRecord } from './replay.ts'
import { listSegments, listWritten } from './segment.ts'
import { SECTOR_BYTES, endOfContent, judgeTail } from './tail.ts'
import { corruptAt } from './wal-error.ts'

const STEP_BYTES = 256 << 10

/** The end of the valid frames of a segment. */
interface ValidEnd {
  readonly offset: number
  readonly crc: number | undefined
  readonly lastIndex: number
  /** The length field that was read at `offset`; zeros if none was. */
  readonly lengthField: Uint8Array
}

/**
 * Checks every record of the segments that exist at the first step, and the CRC chain between consecutive ones.
 *
 * The WAL may append, cut and purge between steps. No file stays open meanwhile, so the caller may stop at any step.
 * A torn write is told from corruption as in a replay.
 *
 * @param options `isStopped`: no member has the WAL open, so it may end in files that were never written
 * @returns the bytes read in each step, at most 256 KiB. Only an invalid frame in the last segment makes one step read
 *   the rest of that file, which is a part of one record if a write is waiting for room.
 * @throws WalError `corrupt` with the file and offset; the disk's error if a read fails
 */
export function* verifyWal(disk: Disk, dir: string, { isStopped = false } = {}): Generator<number, void> {
  // Only a replay can tell whether a blank last file has lost records. A running member has removed such files.
  const segments = isStopped ? listWritten(disk, dir).written : listSegments(disk, dir)
  let end: ValidEnd | undefined
  for (const [i, { name, sequence, index }] of segments.entries()) {
    const path = join(dir, name)
    // Old segments may have been purged in any order.
    const crc = segments[i - 1]?.sequence === sequence - 1 ? end?.crc : undefined
    end = yield* verifyFrames(disk, path, { crc, lastIndex: index })
    if (end === undefined || !(yield* hasContent(disk, path, end.offset))) continue
    if (i < segments.length - 1) throw corruptAt(path, end.offset, 'invalid frame, and segments follow')
    yield verifyTail(disk, path, end)
  }
}

/** Reads up to the first invalid frame. @returns undefined if the segment has been purged */
function* verifyFrames(
  disk: Disk,
  path: string,
  { crc, lastIndex }: Pick<ValidEnd, 'crc' | 'lastIndex'>,
): Generator<number, ValidEnd | undefined> {
  // What is appended beyond this size is left for the next pass, so that this one ends.
  const firstSizeBytes = sizeOf(disk, path)
  for (let origin = 0, count = 0, frameBytes = 0; ;) {
    const restBytes = Math.max(sizeOf(disk, path) - origin, 0)
    const bytes = new Uint8Array(Math.min(Math.max(STEP_BYTES, frameBytes), restBytes))
    for (let at = 0; at < bytes.length; at += STEP_BYTES) {
      if (!disk.exists(path)) return undefined
      yield readAt(disk, path, bytes.subarray(at, at + STEP_BYTES), origin + at)
    }
    if (!disk.exists(path)) return undefined
    const reader = new FrameReader(bytes, crc)
    const take = (): void => void (lastIndex = lastIndexAfter(reader, lastIndex))
    let problem = reader.next()
    for (; problem === undefined; problem = reader.next())
      takeRecord(reader, { path, origin, count: count++ }, take)
    origin += reader.end
    // The head of a segment is synced before the segment gets its name, so it cannot be torn.
    if (origin === 0)
      throw corruptAt(path, 0, problem === 'wrong crc' ? 'crc mismatch' : 'the segment has no records')
    crc = reader.crc
    frameBytes = reader.nextFrameBytes()
    const end = { offset: origin, crc, lastIndex, lengthField: new Uint8Array(FRAME_ALIGN) }
    if (origin >= firstSizeBytes) return end
    const isReadWhole = reader.end + frameBytes <= bytes.length
    if (isReadWhole || origin + frameBytes > sizeOf(disk, path)) {
      end.lengthField.set(bytes.subarray(reader.end, reader.end + FRAME_ALIGN))
      return end
    }
  }
}

/** @returns whether anything but preallocated zeros follows `offset` */
function* hasContent(disk: Disk, path: string, offset: number): Generator<number, boolean> {
  for (let at = offset; at < sizeOf(disk, path); at += STEP_BYTES) {
    const bytes = new Uint8Array(STEP_BYTES)
    yield readAt(disk, path, bytes, at)
    if (endOfContent(bytes, 0) > 0) return true
  }
  return false
}

/**
 * Reads the invalid frame again in a single step, because the member may have written it since.
 *
 * @returns the number of bytes read
 */
function verifyTail(disk: Disk, path: string, end: ValidEnd): number {
  if (!disk.exists(path)) return 0
  const { crc, lastIndex } = end
  const lengthField = new Uint8Array(FRAME_ALIGN)
  readAt(disk, path, lengthField, end.offset)
  if (Buffer.compare(lengthField, end.lengthField) !== 0) return FRAME_ALIGN
  const offset = end.offset % SECTOR_BYTES
  const origin = end.offset - offset
  const bytes = new Uint8Array(sizeOf(disk, path) - origin)
  readAt(disk, path, bytes, origin)
  const reader = new FrameReader(bytes, crc)
  reader.end = offset
  const problem = reader.next()
  const verdict = problem && judgeTail({ bytes, origin, offset, crc, problem, lastIndex })
  if (verdict?.kind === 'corrupt') throw corruptAt(path, end.offset, verdict.evidence)
  return bytes.length
}

/** @returns 0 for a purged segment */
function sizeOf(disk: Disk, path: string): number {
  return disk.stat(path)?.sizeBytes ?? 0
}

/** @returns the number of bytes read */
function readAt(disk: Disk, path: string, into: Uint8Array, position: number): number {
  const file = disk.open(path, 'read')
  try {
    return file.readAt(into, position)
  } finally {
    file.close()
  }
}
