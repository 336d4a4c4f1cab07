/** Reads the configuration changes of a WAL in one pass, without keeping its other entries. */
import { raftpb } from '@etcd-ts/api'
import type { Disk } from '@etcd-ts/platform'
import { type FrameReader, RecordType } from './frame.ts'
import {
  type RecordSink,
  type SnapshotPoint,
  decodeEntry,
  decodeSnapshot,
  readSegment,
  runFrom,
} from './replay.ts'
import { listWritten } from './segment.ts'
import { WalError } from './wal-error.ts'

/** The part of a WAL after its last gap. A purge, a snapshot from the leader and corruption each leave one. */
export interface ChangeLog {
  /** The snapshot records after which no entry is missing, oldest first. {0, 0} stands for the start of the log. */
  readonly starts: readonly SnapshotPoint[]
  /** The configuration changes. Only those after one of `starts` are certain to be in the log. */
  readonly changes: readonly raftpb.Entry[]
}

/** @param since segments that end before this index are not read */
export function readChanges(disk: Disk, dir: string, since: number): ChangeLog {
  const segments = runFrom(listWritten(disk, dir).written, since)
  let collector = new ChangeCollector()
  let crc: number | undefined
  for (const segment of segments) {
    try {
      crc = readSegment(disk, dir, segment, crc, segment === segments.at(-1), collector).crc
    } catch (error) {
      if (!(error instanceof WalError)) throw error
      collector = new ChangeCollector()
      crc = undefined
    }
  }
  return collector.finish()
}

class ChangeCollector implements RecordSink {
  readonly #snapshots: SnapshotPoint[] = []
  readonly #changes: raftpb.Entry[] = []
  /** The first entry of each term. */
  readonly #terms: SnapshotPoint[] = []
  /** No entry after this index is missing. */
  #gapEnd = 0
  lastIndex = 0

  take(reader: FrameReader): void {
    if (reader.type === RecordType.entry) this.#takeEntry(decodeEntry(reader))
    else if (reader.type === RecordType.snapshot) this.#takeSnapshot(decodeSnapshot(reader))
  }

  #takeEntry(entry: raftpb.Entry): void {
    const { index, term } = entry
    if (index > this.lastIndex + 1) this.#gapEnd = index - 1
    this.#advanceTo(index, term)
    if (entry.type === raftpb.EntryType.EntryConfChange)
      this.#changes.push({ ...entry, data: entry.data && new Uint8Array(entry.data) })
  }

  #takeSnapshot({ index, term }: SnapshotPoint): void {
    this.#snapshots.push({ index, term })
    if (index <= this.#gapEnd) return
    const isOwn =
      index <= this.lastIndex && this.#terms.findLast((first) => first.index <= index)?.term === term
    if (isOwn) return
    this.#gapEnd = index
    this.#advanceTo(index, term)
  }

  /** Overwrites the log from `index` on. */
  #advanceTo(index: number, term: number): void {
    while ((this.#changes.at(-1)?.index ?? 0) >= index) this.#changes.pop()
    while ((this.#terms.at(-1)?.index ?? 0) >= index) this.#terms.pop()
    if (this.#terms.at(-1)?.term !== term) this.#terms.push({ index, term })
    this.lastIndex = index
  }

  finish(): ChangeLog {
    const starts = this.#snapshots.filter(({ index }) => index >= this.#gapEnd)
    return { starts: starts.toSorted((a, b) => a.index - b.index), changes: this.#changes }
  }
}
