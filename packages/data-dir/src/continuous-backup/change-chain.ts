import { revisionOf } from '@etcd-ts/mvcc'
import { systemDisk } from '@etcd-ts/platform'
import {
  type ChangeRecord,
  type ChangeRow,
  ChangeReader,
  type Unreadable,
  findRow,
  isProgress,
} from './change-file.ts'

/** A change file that has been fetched from the store. */
export interface LocalFile {
  readonly path: string
  /** When it was started. */
  readonly timeMs: number
  /** It has the changes after this revision. */
  readonly revision: number
  /** Whether it is marked as the newest one, and must therefore exist. */
  readonly isMarked: boolean
  /** Whether the file before it is still marked as the newest one. */
  readonly followsMark: boolean
}

export interface ChainRecord extends ChangeRecord {
  /** When its file was started; set only for a file of the older form. */
  readonly olderFileMs: number | undefined
}

/** A place in a change file that could not be read. */
export interface ChangeFault extends Pick<Unreadable, 'isCorrupt'> {
  readonly path: string
  /** Undefined if the file is missing. */
  readonly offset: number | undefined
}

/** Intact records that do not belong in their file. */
const MISPLACED: Unreadable = { offset: 0, isCorrupt: true }

/** The records that follow a revision without a gap, across change files. */
export class ChangeChain {
  /** The corruption that the last iteration met, and a torn write at the end of the newest file. */
  faults: ChangeFault[] = []
  /** Whether the last iteration met a gap, or corruption that no later file makes up for. */
  isBroken = false
  readonly #files: readonly LocalFile[]
  readonly #begin: number
  #reached = 0
  #clusterId: bigint | undefined

  /** @param files oldest first */
  constructor(files: readonly LocalFile[], revision: number) {
    this.#files = files
    this.#begin = revision
  }

  /** Yields the records at or after the revision. Earlier progress records hold for it too, and are included. */
  *records(): Generator<ChainRecord, void> {
    this.faults = []
    this.#reached = this.#begin
    this.#clusterId = undefined
    for (const local of this.#files) {
      if (local.revision > this.#reached && local === this.#files.at(-1) && isInterruptedRotation(local))
        return this.#note(local, { offset: 0, isCorrupt: false })
      // A file that starts early enough replaces what was corrupt in the one before.
      this.isBroken = local.revision > this.#reached
      if (this.isBroken) return
      if (!systemDisk.exists(local.path)) {
        // A running backup may have just removed any other.
        if (local.isMarked) this.#note(local, { offset: undefined, isCorrupt: true })
        continue
      }
      const file = systemDisk.open(local.path, 'read')
      try {
        yield* this.#recordsOf(local, new ChangeReader(file, { wasSynced: local.isMarked }))
      } finally {
        file.close()
      }
    }
  }

  *#recordsOf(local: LocalFile, reader: ChangeReader): Generator<ChainRecord, void> {
    if (reader.identity !== undefined) {
      const { clusterId, timeMs } = reader.identity
      // A name may have whole seconds.
      const hasItsName = local.timeMs === timeMs || local.timeMs === timeMs - (timeMs % 1000)
      if (!hasItsName || clusterId !== (this.#clusterId ??= clusterId)) return this.#note(local, MISPLACED)
    }
    const olderFileMs = reader.isOlder ? local.timeMs : undefined
    let isAfterCorruption = false
    for (const record of reader.records()) {
      if ('offset' in record) {
        this.#note(local, record)
        isAfterCorruption = record.isCorrupt
        continue
      }
      // Every revision changes a key, so this passes only if what was lost had no key changes that are needed.
      if (revisionBefore(record) > this.#reached || record.revision < local.revision) {
        if (!isAfterCorruption) this.#note(local, MISPLACED)
        return
      }
      isAfterCorruption = false
      if (record.revision < this.#reached && !isProgress(record)) continue
      this.#reached = Math.max(this.#reached, record.revision)
      yield { ...record, revision: this.#reached, olderFileMs }
    }
  }

  #note(local: LocalFile, { offset, isCorrupt }: Omit<ChangeFault, 'path'>): void {
    if (isCorrupt || local === this.#files.at(-1)) this.faults.push({ path: local.path, offset, isCorrupt })
    this.isBroken ||= isCorrupt
  }

  /** Yields the rows of the `key` bucket through revision `to`. @throws Error if the chain ends before it */
  *keyRows(to: number): Generator<ChangeRow, void> {
    let reached = this.#begin
    if (reached >= to) return
    for (const { revision, rows } of this.records()) {
      yield* keyRowsIn(rows, reached, to)
      reached = revision
      if (reached >= to) return
    }
    throw new Error(`the changes after revision ${reached} are missing or corrupt`)
  }
}

/**
 * etcd-ts 0.1.0 created a change file before they synced the previous one, so a power failure could keep its name
 * and lose the changes before it. The recovery point had not reached those: it advances only after the mark has moved.
 */
function isInterruptedRotation({ path, followsMark }: LocalFile): boolean {
  if (!followsMark || !systemDisk.exists(path)) return false
  const file = systemDisk.open(path, 'read')
  try {
    return new ChangeReader(file).isUnused()
  } finally {
    file.close()
  }
}

/** Yields the key changes with revisions in `(from, to]`. */
export function* keyRowsIn(rows: Iterable<ChangeRow>, from: number, to: number): Generator<ChangeRow, void> {
  for (const row of rows)
    if (row.bucket === 'key' && revisionOf(row.key) > from && revisionOf(row.key) <= to) yield row
}

/** The revision that a record continues from. */
function revisionBefore(record: ChangeRecord): number {
  const first = findRow(record, ({ bucket }) => bucket === 'key')
  return first === undefined ? record.revision : revisionOf(first.key) - 1
}
