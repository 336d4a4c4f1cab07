import { type Task, latin1 } from '@etcd-ts/platform'
import type { Change } from '../results.ts'
import { PREFETCH_ROWS, type RowList } from '../rows/cold-rows.ts'
import { KeyValueReader, deletedKeyValue } from '../rows/key-value.ts'
import { isTombstoneKey, readMain, readSub, revisionKey } from '../rows/revision-key.ts'
import type { Rows } from '../rows/rows.ts'

export interface ChangeLimits {
  readonly rowsMax: number
  /** The number and bytes of the matching changes. */
  readonly changesMax: number
  readonly bytesMax: number
}

/** Receives the changes of a revision in order, after its transaction has ended. */
export type ChangeListener = (revision: number, changes: readonly Change[]) => void

/** Notified of revisions whose changes are too many to list. Use `readChanges` to read them incrementally. */
export interface ManyChangesListener {
  made(): void
  /** Called when the changes have become readable, which may be later than `made`. */
  readable(): void
}

/** Receives a large revision in chunks, so that its changes are never all in memory as objects. */
export interface PartsListener {
  /** A revision with more matching changes than this is large. A call that reads one reads nothing else. */
  readonly changesMax: number
  take(revision: number, changes: readonly Change[]): Task<void>
}

const reader = new KeyValueReader()

interface Found {
  readonly revision: number
  readonly changes: Change[]
}

/** Reads a span of the history, which always consists of whole revisions. */
export class ChangeReading {
  readonly #rows: Rows
  readonly #limits: ChangeLimits
  readonly #isWanted: (key: string) => boolean
  readonly #parts: PartsListener | undefined
  readonly #copies = new RowCopies()
  readonly found: Found[] = []
  /** The revision being read, and whether a limit ends the span before it. */
  #main = 0
  #isFull = false
  /** Whether that revision is delivered in chunks. */
  #isLarge = false
  /** The position of the row that must come next. */
  #nextMain = 0
  #nextSub = 0
  #seen = 0
  #count = 0
  #bytes = 0

  constructor(rows: Rows, limits: ChangeLimits, isWanted: (key: string) => boolean, parts?: PartsListener) {
    this.#rows = rows
    this.#limits = limits
    this.#isWanted = isWanted
    this.#parts = parts
  }

  /** Reads the revisions `from` to `to` in order. @returns the revision to continue from */
  *read(from: number, to: number, rowsPerStep: number): Task<number> {
    const { cold } = this.#rows
    const upcoming = this.#upcomingRows(to)
    const end = revisionKey(to + 1)
    this.#nextMain = from
    for (let start: Uint8Array | undefined = revisionKey(from); start !== undefined;) {
      const first: Uint8Array = start
      let rows = 0
      start = undefined
      const wait = cold.waitFor(upcoming, 0)
      if (wait !== undefined) yield wait
      cold.scan(first, end, (key, value) => {
        if (rows++ >= rowsPerStep) start = new Uint8Array(key)
        if (start !== undefined || !this.#add(key, value)) return false
        // A scan reads a row before it visits it, so it must stop at the one before.
        if (cold.waitFor(upcoming, 0) !== undefined) start = Uint8Array.of(...key, 0)
        return start === undefined
      })
      if (start === undefined && !this.#isFull && from <= to) this.#checkNext(to + 1, 0)
      const last = this.found.at(-1)
      const parts = this.#parts
      if (last !== undefined && parts !== undefined) {
        this.#isLarge ||= last.revision === this.#main && last.changes.length > parts.changesMax
        if (this.#isLarge) {
          this.found.pop()
          if (this.found.length > 0) return last.revision
          yield* parts.take(last.revision, last.changes)
        }
      }
      if (this.#isFull) return this.#main
      if (start !== undefined) yield
    }
    return to + 1
  }

  /** The rows from the next one on, wherever the scan is, up to revision `to`. */
  #upcomingRows(to: number): RowList {
    const { sizes } = this.#rows
    return {
      length: PREFETCH_ROWS,
      at: (position) => {
        let main = this.#nextMain
        let sub = this.#nextSub
        if (main < sizes.knownFrom) return undefined
        for (let i = 0; i < position && main <= to; i++)
          if (++sub >= sizes.rowsOf(main)) [main, sub] = [main + 1, 0]
        return main <= to ? { main, sub } : undefined
      },
    }
  }

  /** Verifies that the scan has skipped no row. A lost or misdirected write leaves only valid checksums behind. */
  #checkNext(main: number, sub: number): void {
    const { sizes, backend } = this.#rows
    if (this.#nextMain < sizes.knownFrom) {
      if (main < sizes.knownFrom) return
      this.#nextMain = sizes.knownFrom
      this.#nextSub = 0
    }
    if (main !== this.#nextMain || sub !== this.#nextSub)
      throw backend.corrupt(`changes of revision ${this.#nextMain} are missing`)
    if (++this.#nextSub < sizes.rowsOf(main)) return
    this.#nextMain++
    this.#nextSub = 0
  }

  /** @returns false if the row starts a new revision and a limit has been reached */
  #add(key: Uint8Array, value: Uint8Array): boolean {
    const revision = readMain(key)
    this.#checkNext(revision, readSub(key))
    if (value.length === 0) return true // a revision that a restored backup skipped
    if (revision !== this.#main) {
      const { rowsMax, changesMax, bytesMax } = this.#limits
      this.#main = revision
      this.#isFull =
        this.#isLarge || this.#seen >= rowsMax || this.#count >= changesMax || this.#bytes >= bytesMax
      if (this.#isFull) return false
    }
    this.#seen++
    reader.readKey(value)
    const { keyAt, keyLength } = reader
    if (!this.#isWanted(latin1(value, keyAt, keyAt + keyLength))) return true
    this.#count++
    this.#bytes += value.length
    let last = this.found.at(-1)
    if (last?.revision !== revision) this.found.push((last = { revision, changes: [] }))
    last.changes.push(
      isTombstoneKey(key)
        ? { deleted: true, kv: deletedKeyValue(value.subarray(keyAt, keyAt + keyLength), revision) }
        : { deleted: false, kv: this.#copies.copy(value) },
    )
    return true
  }
}

const CHUNK_BYTES = 64 * 1024

/** Copies rows into shared chunks, because allocating a buffer per row would cost more than the copy. */
class RowCopies {
  #chunk: Buffer | undefined
  #at = 0

  copy(row: Uint8Array): Uint8Array {
    const { length } = row
    if (length > CHUNK_BYTES / 4) return new Uint8Array(row)
    if (this.#chunk === undefined || this.#at + length > CHUNK_BYTES) {
      this.#chunk = Buffer.allocUnsafeSlow(CHUNK_BYTES)
      this.#at = 0
    }
    this.#chunk.set(row, this.#at)
    return this.#chunk.subarray(this.#at, (this.#at += length))
  }
}
