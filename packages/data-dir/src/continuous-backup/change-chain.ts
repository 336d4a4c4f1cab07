import { revisionOf } from '@etcd-ts/mvcc'
import { systemDisk } from '@etcd-ts/platform'
import { type ChangeRecord, type ChangeRow, ChangeReader, type Unreadable } from './change-file.ts'

/** A change file that has been fetched from the store. */
export interface LocalFile {
  readonly path: string
  /** When it was started. */
  readonly timeMs: number
  /** It has the changes after this revision. */
  readonly revision: number
}

export interface ChainRecord extends ChangeRecord {
  /** When its file was started; set only for a file of the older form. */
  readonly olderFileMs: number | undefined
}

/** A place in a change file that could not be read. */
export interface ChangeFault extends Unreadable {
  readonly path: string
}

/** The records that follow a revision without a gap, across change files. */
export class ChangeChain {
  /** The corruption that the last iteration met, and a torn write at the end of the newest file. */
  faults: ChangeFault[] = []
  /** Whether the last iteration met a gap, or corruption that no later file makes up for. */
  isBroken = false
  readonly #files: readonly LocalFile[]
  readonly #begin: number

  /** @param files oldest first */
  constructor(files: readonly LocalFile[], revision: number) {
    this.#files = files
    this.#begin = revision
  }

  /** Yields the records at or after the revision. Earlier progress records hold for it too, and are included. */
  *records(): Generator<ChainRecord, void> {
    this.faults = []
    let reached = this.#begin
    for (const { path, timeMs, revision } of this.#files) {
      // A file that starts early enough replaces what was corrupt in the one before.
      this.isBroken = revision > reached
      if (this.isBroken) return
      // A running backup may have just removed it.
      if (!systemDisk.exists(path)) continue
      const file = systemDisk.open(path, 'read')
      try {
        const reader = new ChangeReader(file)
        const olderFileMs = reader.isOlder ? timeMs : undefined
        let isAfterCorruption = false
        for (const record of reader.records()) {
          if ('offset' in record) {
            if (record.isCorrupt || path === this.#files.at(-1)?.path) this.faults.push({ ...record, path })
            isAfterCorruption = record.isCorrupt
            this.isBroken ||= record.isCorrupt
            continue
          }
          // What was lost may have had no key changes, or only ones that are not needed.
          if (isAfterCorruption && revisionBefore(record) > reached) break
          isAfterCorruption = false
          if (record.revision < reached && record.rows.length > 0) continue
          reached = Math.max(reached, record.revision)
          yield { ...record, revision: reached, olderFileMs }
        }
      } finally {
        file.close()
      }
    }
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

/** Returns the key changes with revisions in `(from, to]`. */
export function keyRowsIn(rows: readonly ChangeRow[], from: number, to: number): ChangeRow[] {
  return rows.filter(({ bucket, key }) => bucket === 'key' && revisionOf(key) > from && revisionOf(key) <= to)
}

/** The revision that a record continues from. */
function revisionBefore({ revision, rows }: ChangeRecord): number {
  const first = rows.find(({ bucket }) => bucket === 'key')
  return first === undefined ? revision : revisionOf(first.key) - 1
}
