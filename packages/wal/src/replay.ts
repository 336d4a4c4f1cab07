/** Replays a WAL and checks that its records are consistent. */
import { join } from 'node:path'
import { DecodeError, raftpb, walpb } from '@etcd-ts/api'
import type { Disk } from '@etcd-ts/platform'
import { type FrameReader, RecordType } from './frame.ts'
import { readFrames } from './read-frames.ts'
import {
  type Listing,
  SEGMENT_BYTES,
  type SegmentName,
  lastRun,
  listWritten,
  segmentsFrom,
} from './segment.ts'
import { WalError, type WalErrorReason, corruptAt } from './wal-error.ts'

/** Identifies a snapshot by the last entry that it includes. */
export interface SnapshotPoint {
  readonly index: number
  readonly term: number
}

export interface ReplayedTail {
  readonly segment: SegmentName
  readonly offset: number
  readonly crc: number
  /** Whether a torn write starts at `offset`. */
  readonly isTorn: boolean
}

export interface Replay {
  readonly metadata: Uint8Array
  /** Undefined if none was written. */
  readonly hardState: raftpb.HardState | undefined
  /** The entries after the snapshot, without those that were overwritten. */
  readonly entries: raftpb.Entry[]
  /** Index of the last entry, or of the snapshot if there are no entries. */
  readonly lastIndex: number
  /** The highest index of any entry that was read, even an overwritten one. */
  readonly highestIndex: number
  readonly tail: ReplayedTail
  /** The files without content that follow the tail. */
  readonly blank: readonly SegmentName[]
}

/**
 * Reads everything after `snapshot`.
 *
 * @throws WalError `corrupt`, `missing` or `conflict`
 */
export function replay(disk: Disk, dir: string, snapshot: SnapshotPoint): Replay {
  const collector = new Collector(snapshot)
  const { written, blank } = listWritten(disk, dir)
  const tail = readSegments(
    disk,
    dir,
    { written: segmentsFrom(written, snapshot.index, dir), blank },
    collector,
  )
  return { ...collector.finish(dir), tail, blank }
}

export function replayIntactPart(
  disk: Disk,
  dir: string,
  snapshot: SnapshotPoint,
  onCorruption: (error: WalError) => void,
): Omit<Replay, 'tail' | 'blank'> {
  const collector = new Collector(snapshot)
  const { written, blank } = listWritten(disk, dir)
  const segments = segmentsFrom(written, snapshot.index, dir)
  try {
    readSegments(disk, dir, { written: segments, blank }, collector)
  } catch (error) {
    if (!(error instanceof WalError)) throw error
    onCorruption(error)
  }
  return collector.finish(dir)
}

/** Returns the last consecutive segments, without those that end before `index`. A snapshot's record is in none of those. */
export function runFrom(written: readonly SegmentName[], index: number): SegmentName[] {
  const run = lastRun(written)
  const first = run.findLastIndex((segment) => segment.index <= index)
  return run.slice(Math.max(0, first))
}

export function validSnapshots(disk: Disk, dir: string, since: number): SnapshotPoint[] {
  const { written, blank } = listWritten(disk, dir)
  const segments = runFrom(written, since)
  const found: { point: SnapshotPoint; segment: SegmentName }[] = []
  let commit = 0
  // The first segment may have no entry yet.
  let lastIndex = Math.max(0, (segments[0]?.index ?? 0) - 1)
  const listing = { written: segments, blank }
  readSegments(disk, dir, listing, {
    get lastIndex() {
      return lastIndex
    },
    take(reader, segment) {
      if (reader.type === RecordType.state) commit = decodeState(reader).commit
      else if (reader.type === RecordType.entry) lastIndex = decodeEntry(reader).index
      else if (reader.type === RecordType.snapshot) {
        const { index, term } = decodeSnapshot(reader)
        found.push({ point: { index, term }, segment })
        lastIndex = Math.max(lastIndex, index)
      }
    },
  })
  // A crash can leave the record of a received snapshot without its commit index. The member then continues without
  // that snapshot and may reach the same index by replication. Replay from that index would start in a later segment
  // and miss the record.
  const isLeftBehind = (index: number, { sequence }: SegmentName): boolean =>
    segments.some((later) => later.sequence > sequence && later.index <= index)
  return found
    .filter(({ point, segment }) => point.index <= commit && !isLeftBehind(point.index, segment))
    .map(({ point }) => point)
}

class BadRecordError extends Error {
  override readonly name = 'BadRecordError'
  readonly reason: WalErrorReason

  constructor(reason: WalErrorReason, message: string) {
    super(message)
    this.reason = reason
  }
}

/*
 * The CRC covers a record's data but not its type, so these decoders must detect a corrupted type. Each type has its
 * own fields in a fixed order, so re-encoding a correctly typed record gives the same length. An entry's term and
 * index are never 0, but would be if a hard state were decoded as an entry without data, or vice versa.
 */

/** The first byte of a normal entry written by etcd 3.7, which omits type 0. */
const TERM_TAG = 0x10
/** The size of the omitted field. */
const TYPE_BYTES = 2

export function decodeEntry({ bytes, dataStart, dataEnd }: FrameReader): raftpb.Entry {
  const entry = raftpb.Entry.decode(bytes, dataStart, dataEnd)
  const { type, term, index } = entry
  const missing = bytes[dataStart] === TERM_TAG ? TYPE_BYTES : 0
  if (
    raftpb.Entry.encodedSize(entry) - missing !== dataEnd - dataStart ||
    type < 0 ||
    type > 2 ||
    term < 1 ||
    index < 1
  ) {
    throw new BadRecordError('corrupt', 'the record is not an entry')
  }
  return entry
}

function decodeState({ bytes, dataStart, dataEnd }: FrameReader): raftpb.HardState {
  const state = raftpb.HardState.decode(bytes, dataStart, dataEnd)
  if (raftpb.HardState.encodedSize(state) !== dataEnd - dataStart || state.term < 1) {
    throw new BadRecordError('corrupt', 'the record is not a hard state')
  }
  return state
}

export function decodeSnapshot({ bytes, dataStart, dataEnd }: FrameReader): walpb.Snapshot {
  return walpb.Snapshot.decode(bytes, dataStart, dataEnd)
}

/** Decodes the reader's record. @returns the index of the last entry or snapshot, which was `lastIndex` before it */
export function lastIndexAfter(reader: FrameReader, lastIndex: number): number {
  if (reader.type === RecordType.entry) return decodeEntry(reader).index
  if (reader.type === RecordType.snapshot) return Math.max(lastIndex, decodeSnapshot(reader).index)
  if (reader.type === RecordType.state) decodeState(reader)
  return lastIndex
}

export interface RecordSink {
  /** The index of the last entry or snapshot consumed. */
  readonly lastIndex: number
  /** Consumes the reader's current record, whose bytes are valid only during the call. */
  take(reader: FrameReader, segment: SegmentName): void
}

/** The record types with which every segment starts. */
const HEAD = [RecordType.crc, RecordType.metadata] as const

/**
 * Checks that the reader's record may follow `count` others in its segment, and calls `take` to decode it.
 *
 * @param origin the offset of the reader's bytes in the file
 * @throws WalError with the record's location
 */
export function takeRecord(
  reader: FrameReader,
  { path, origin, count }: { readonly path: string; readonly origin: number; readonly count: number },
  take: () => void,
): void {
  const offset = origin + reader.start
  if (count < HEAD.length ? reader.type !== HEAD[count] : reader.type === RecordType.metadata)
    throw corruptAt(path, offset, 'a segment begins with a crc and the metadata, and has no other metadata')
  try {
    take()
  } catch (error) {
    if (error instanceof DecodeError) throw corruptAt(path, offset, error.message)
    if (!(error instanceof BadRecordError)) throw error
    throw new WalError(error.reason, `wal: ${path}: offset ${offset}: ${error.reason}: ${error.message}`)
  }
}

function readSegments(
  disk: Disk,
  dir: string,
  { written: segments, blank }: Listing,
  sink: RecordSink,
): ReplayedTail {
  let tail: ReplayedTail | undefined
  for (const [i, segment] of segments.entries()) {
    tail = readSegment(disk, dir, segment, tail?.crc, i === segments.length - 1 && blank.length === 0, sink)
  }
  if (tail === undefined) throw new WalError('missing', `wal: file not found: no segment in ${dir}`)
  if (blank[0] === undefined) return tail
  // A segment is synced before it gets its name. If the WAL may have continued in the blank file, that has therefore
  // lost its records, which may have included a vote. The WAL continues after a full segment, and after a snapshot of
  // its last entry, when it drops the preallocated zeros and names the next segment after that entry.
  const isCutEarly =
    blank[0].index === sink.lastIndex && disk.stat(join(dir, tail.segment.name))?.sizeBytes === tail.offset
  if (isCutEarly || tail.offset >= SEGMENT_BYTES) throw lostSegment(dir, blank[0])
  return tail
}

export function lostSegment(dir: string, { name }: SegmentName): WalError {
  return corruptAt(join(dir, name), 0, 'the segment has no records')
}

export function readSegment(
  disk: Disk,
  dir: string,
  segment: SegmentName,
  crcBefore: number | undefined,
  isLast: boolean,
  sink: RecordSink,
): ReplayedTail {
  const path = join(dir, segment.name)
  let count = 0
  const { offset, crc, problem, verdict } = readFrames(disk, path, crcBefore, {
    take: (reader, origin) =>
      takeRecord(reader, { path, origin, count: count++ }, () => sink.take(reader, segment)),
    lastIndex: () => sink.lastIndex,
  })
  if (verdict.kind === 'corrupt') throw corruptAt(path, offset, verdict.evidence)
  // A segment is synced before its successor is renamed, so only the last one can be torn.
  if (verdict.kind === 'torn' && !isLast) throw corruptAt(path, offset, `${problem}, and segments follow`)
  if (offset === 0 || crc === undefined) throw corruptAt(path, 0, 'the segment has no records')
  return { segment, offset, crc, isTorn: verdict.kind === 'torn' }
}

class Collector implements RecordSink {
  readonly #snapshot: SnapshotPoint
  readonly #entries: raftpb.Entry[] = []
  readonly #arena = new Arena()
  #metadata: Uint8Array | undefined
  #hardState: raftpb.HardState | undefined
  #snapshotFound = false
  /** The term of the entry at the snapshot's index, if the WAL still has that entry. */
  #termAtSnapshot: number | undefined
  #highestIndex = 0
  lastIndex = 0

  constructor(snapshot: SnapshotPoint) {
    this.#snapshot = snapshot
  }

  take(reader: FrameReader): void {
    switch (reader.type) {
      case RecordType.entry:
        this.#takeEntry(decodeEntry(reader))
        break
      case RecordType.state:
        this.#takeState(decodeState(reader))
        break
      case RecordType.metadata:
        this.#takeMetadata(reader.bytes.subarray(reader.dataStart, reader.dataEnd))
        break
      case RecordType.snapshot:
        this.#takeSnapshot(decodeSnapshot(reader))
        break
      default:
    }
  }

  /** An entry overwrites the collected entries from its index on, because Raft truncated its log there. */
  #takeEntry(entry: raftpb.Entry): void {
    this.lastIndex = entry.index
    this.#highestIndex = Math.max(this.#highestIndex, entry.index)
    const entries = this.#entries
    const place = entry.index - this.#snapshot.index - 1
    if (place < 0) {
      entries.length = 0
      if (place === -1) this.#termAtSnapshot = entry.term
      return
    }
    if (place > entries.length) {
      const before = this.#snapshot.index + entries.length
      throw new BadRecordError(
        'missing',
        `slice bounds out of range: entry ${entry.index} follows entry ${before}`,
      )
    }
    if (place < entries.length && this.#hardState !== undefined && entry.index <= this.#hardState.commit) {
      throw new BadRecordError('corrupt', `entry ${entry.index} replaces one that had been committed`)
    }
    const before = entries[place - 1]
    if (before !== undefined && before.term > entry.term) {
      throw new BadRecordError(
        'corrupt',
        `entry ${entry.index} of term ${entry.term} follows one of term ${before.term}`,
      )
    }
    if (entry.data !== undefined) entry.data = this.#arena.copy(entry.data)
    entries.length = place
    entries.push(entry)
  }

  #takeState(state: raftpb.HardState): void {
    const before = this.#hardState
    if (before !== undefined && (before.term > state.term || before.commit > state.commit)) {
      throw new BadRecordError('corrupt', 'the hard state regresses')
    }
    this.#hardState = state
  }

  #takeMetadata(metadata: Uint8Array): void {
    if (this.#metadata === undefined) this.#metadata = new Uint8Array(metadata)
    else if (Buffer.compare(this.#metadata, metadata) !== 0) {
      throw new BadRecordError('conflict', 'conflicting metadata found: segments of different members')
    }
  }

  /** A snapshot whose term differs from the entry at its index came from the leader and replaced the log. */
  #takeSnapshot({ index, term }: walpb.Snapshot): void {
    this.lastIndex = Math.max(this.lastIndex, index)
    const place = index - this.#snapshot.index - 1
    const there = place === -1 ? this.#termAtSnapshot : this.#entries[place]?.term
    if (there !== undefined && there !== term) this.#entries.length = Math.max(place, 0)
    if (place !== -1) return
    if (term !== this.#snapshot.term) {
      throw new BadRecordError(
        'conflict',
        `snapshot mismatch: index ${index} is of term ${term}, not ${this.#snapshot.term}`,
      )
    }
    this.#snapshotFound = true
  }

  finish(dir: string): Omit<Replay, 'tail' | 'blank'> {
    const { index, term } = this.#snapshot
    if (this.#metadata === undefined) throw new WalError('corrupt', `wal: no metadata in ${dir}`)
    if (!this.#snapshotFound) {
      throw new WalError(
        'missing',
        `wal: snapshot not found: no record of index ${index}, term ${term} in ${dir}`,
      )
    }
    const last = index + this.#entries.length
    const commit = this.#hardState?.commit
    if (commit !== undefined && (commit < index || commit > last)) {
      const message = `wal: ${dir}: commit index ${commit} is out of range: the log holds entries ${index + 1} to ${last}`
      throw new WalError('corrupt', message)
    }
    return {
      metadata: this.#metadata,
      hardState: this.#hardState,
      entries: this.#entries,
      lastIndex: last,
      highestIndex: this.#highestIndex,
    }
  }
}

const ARENA_BYTES = 256 << 10
const ARENA_SHARED_BYTES_MAX = 16 << 10

/** Packs copies of small payloads together, so that retained entries do not refer to the segment's buffer. */
class Arena {
  #bytes = new Uint8Array(0)
  #used = 0

  copy(chunk: Uint8Array): Uint8Array {
    if (chunk.length > ARENA_SHARED_BYTES_MAX) return chunk.slice()
    if (this.#used + chunk.length > this.#bytes.length) {
      this.#bytes = new Uint8Array(ARENA_BYTES)
      this.#used = 0
    }
    const copy = this.#bytes.subarray(this.#used, this.#used + chunk.length)
    copy.set(chunk)
    this.#used += chunk.length
    return copy
  }
}
