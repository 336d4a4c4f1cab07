/**
 * A WAL file, named `<sequence>-<index>.wal` with 16 hex digits each. Sequence numbers are consecutive, and `index`
 * is that of the first entry that the segment can hold.
 */
import type { Disk } from '@etcd-ts/platform'
import { join } from 'node:path'
import { WalError } from './wal-error.ts'

export interface SegmentName {
  readonly sequence: number
  readonly index: number
  readonly name: string
}

/** The size at which etcd and etcd-ts start a new segment. */
export const SEGMENT_BYTES = 64_000_000
const ZEROS = new Uint8Array(64 << 10)
const NAME = /^([0-9a-f]{16})-([0-9a-f]{16})\.wal$/

export function segmentName(sequence: number, index: number): SegmentName {
  return { sequence, index, name: `${hex16(sequence)}-${hex16(index)}.wal` }
}

function hex16(value: number): string {
  return value.toString(16).padStart(16, '0')
}

/** Returns the segments in a directory, oldest first. Other files are ignored. */
export function listSegments(disk: Disk, dir: string): SegmentName[] {
  const segments: SegmentName[] = []
  for (const name of disk.list(dir)) {
    const match = NAME.exec(name)
    if (match === null) continue
    const sequence = Number.parseInt(match[1]!, 16)
    const index = Number.parseInt(match[2]!, 16)
    if (!Number.isSafeInteger(sequence) || !Number.isSafeInteger(index)) {
      throw new WalError('corrupt', `wal: ${join(dir, name)}: numbers above 2^53 - 1 in the name`)
    }
    segments.push({ sequence, index, name })
  }
  return segments
}

export interface Listing {
  /** Oldest first, as are `blank`. */
  readonly written: SegmentName[]
  /** The files that continue the sequence, but are empty or have only zeros. */
  readonly blank: SegmentName[]
}

/** Lists the segments, and sets apart those at the end that have no content. */
export function listWritten(disk: Disk, dir: string): Listing {
  const written = listSegments(disk, dir)
  const blank: SegmentName[] = []
  for (let last = written.at(-1); last !== undefined; last = written.at(-1)) {
    if (written.at(-2)?.sequence !== last.sequence - 1 || !isBlank(disk, join(dir, last.name))) break
    blank.unshift(last)
    written.pop()
  }
  return { written, blank }
}

function isBlank(disk: Disk, path: string): boolean {
  const file = disk.open(path, 'read')
  try {
    const chunk = new Uint8Array(ZEROS.length)
    for (let at = 0; file.readAt(chunk, at) > 0; at += chunk.length) {
      if (Buffer.compare(chunk, ZEROS) !== 0) return false
    }
    return true
  } finally {
    file.close()
  }
}

/** Returns the longest suffix with consecutive sequence numbers. Older segments may have been purged in any order. */
export function lastRun(segments: readonly SegmentName[]): SegmentName[] {
  let first = segments.length - 1
  while (first > 0 && segments[first - 1]!.sequence === segments[first]!.sequence - 1) first--
  return segments.slice(Math.max(first, 0))
}

/**
 * Returns the segments needed to replay from `index`: the last one that starts at or before it, and all later ones.
 *
 * @throws WalError `missing` if there is none, `conflict` if the sequence has a gap
 */
export function segmentsFrom(segments: readonly SegmentName[], index: number, dir: string): SegmentName[] {
  let first = segments.length - 1
  while (first >= 0 && segments[first]!.index > index) first--
  if (first < 0)
    throw new WalError('missing', `wal: file not found: no segment in ${dir} reaches back to index ${index}`)
  const needed = segments.slice(first)
  needed.forEach((segment, i) => {
    const before = needed[i - 1]
    if (before === undefined) return
    if (segment.sequence !== before.sequence + 1) {
      throw new WalError(
        'conflict',
        `wal: ${join(dir, segment.name)} does not follow ${before.name}: a segment is missing`,
      )
    }
  })
  return needed
}
