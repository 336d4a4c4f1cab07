/** Reads rows through LMDB's memory map, and verifies each before it is returned. */
import type { RangeOptions, Transaction } from 'lmdb'
import { type Borrowed, endLoan, messageOf } from '@etcd-ts/platform'
import type { RowVisitor } from './backend.ts'
import { type Bucket, bucketIndex } from './buckets.ts'
import { CHECKSUM_BYTES, Digest, checksumOf, decodeDigests } from './checksums.ts'
import { type BackendError, type CorruptRow, corruptFile, corruptRow } from './error.ts'
import { compareBytes } from './key-order.ts'
import { isCorruption } from './lmdb-failures.ts'
import { DIGESTS_KEY } from './lmdb-file.ts'
import type { Table } from './lmdb-writing.ts'
import type { StoreReader } from './row-store.ts'

/**
 * The buckets whose rows are overwritten, and read again while a member runs. A stale row has a valid checksum, so a
 * lookup first verifies the digest, which takes a few rows.
 */
const REREAD: ReadonlySet<Bucket> = new Set(['cluster', 'members', 'members_removed', 'meta'])
const NO_BYTES = new Uint8Array(0)

export interface ViewedFile {
  readonly path: string
  /** The main table. */
  readonly root: Table
  readonly tables: readonly Table[]
  readonly hasChecksums: boolean
  /** Called with each corruption before it is thrown. */
  onCorrupt(error: BackendError): void
}

interface ReadOptions {
  readonly transaction?: Transaction
}

interface ValueBuffer extends Buffer {
  /** Marks the buffer that lmdb-js reuses. Any other may be a view of the read-only map. */
  readonly isGlobal?: boolean
}

/** lmdb-js accepts the options of `get` here, although its type declarations omit them. */
interface ReadableTable extends Table {
  getBinaryFast(key: Uint8Array, options?: ReadOptions): ValueBuffer | undefined
}

/** The buffer into which lmdb-js copies a value, and its memory. Asking a buffer for that is a call into C++. */
interface Lent {
  readonly bytes: ValueBuffer
  readonly memory: ArrayBufferLike
  readonly view: DataView
  readonly at: number
}

let lent: Lent | undefined

/** Every method throws BackendError `corruptFile`. */
export class LmdbView implements StoreReader {
  readonly #file: ViewedFile
  readonly #options: ReadOptions

  /** @param transaction default: whichever commit is the latest in each event-loop iteration */
  constructor(file: ViewedFile, transaction?: Transaction) {
    this.#file = file
    this.#options = transaction === undefined ? {} : { transaction }
  }

  peek(bucket: Bucket, key: Uint8Array): Borrowed | undefined {
    const { tables, hasChecksums } = this.#file
    const index = bucketIndex[bucket]
    if (bucket !== 'key' && hasChecksums && REREAD.has(bucket))
      this.scan(bucket, NO_BYTES, undefined, () => true)
    const found = this.#get(tables[index]!, key)
    if (found === undefined) return undefined
    const { bytes, memory, view, at } = found
    if (!hasChecksums) return new Uint8Array(memory, at, bytes.length)
    const length = this.#verify(bucket, key, view, at, at + bytes.length) - at
    return new Uint8Array(memory, at, length)
  }

  /** Returns the checksum that is stored with a row, without verifying it. */
  storedChecksum(bucket: number, key: Uint8Array): number | undefined {
    const found = this.#get(this.#file.tables[bucket]!, key)
    if (found === undefined) return undefined
    const { bytes, view, at } = found
    return bytes.length < CHECKSUM_BYTES ? 0 : view.getUint32(at + bytes.length - CHECKSUM_BYTES, true)
  }

  /** Only for a file with checksums. */
  digests(): Digest[] {
    const found = this.#get(this.#file.root, DIGESTS_KEY)
    const digests = found && decodeDigests(new Uint8Array(found.memory, found.at, found.bytes.length))
    if (digests === undefined) throw this.corrupt('its digests are missing')
    return digests
  }

  scan(bucket: Bucket, from: Uint8Array, to: Uint8Array | undefined, visit: RowVisitor): void {
    const { tables, hasChecksums } = this.#file
    const options: RangeOptions = { ...this.#options, start: from }
    if (to !== undefined) options.end = to
    const seen = new Digest()
    let view: DataView = new DataView(NO_BYTES.buffer)
    try {
      if (from.length > 0) this.#checkLookup(bucket, from)
      for (const { key, value } of tables[bucketIndex[bucket]]!.getRange(options)) {
        // A caller that continues from such a row would never finish.
        if (compareBytes(key, 0, key.length, from, 0, from.length) < 0)
          throw this.corrupt(`the keys of the bucket ${bucket} do not ascend`)
        let { length } = value
        if (hasChecksums) {
          const { buffer, byteOffset: at } = value
          if (view.buffer !== buffer) view = new DataView(buffer)
          const end = this.#verify(bucket, key, view, at, at + length)
          seen.add(view.getUint32(end, true))
          length = end - at
        }
        if (!visit(key, value.subarray(0, length))) return
      }
    } catch (error) {
      throw this.translate(error)
    }
    const isWhole = hasChecksums && from.length === 0 && to === undefined
    if (isWhole && !seen.equals(this.digests()[bucketIndex[bucket]]!))
      throw this.corrupt(`rows of the bucket ${bucket} are missing or stale`)
  }

  /** Branch pages have no checksums, and a wrong key in one leads a lookup past intact rows. The row before shows that. */
  #checkLookup(bucket: Bucket, key: Uint8Array): void {
    const table = this.#file.tables[bucketIndex[bucket]]!
    if (this.#get(table, key) !== undefined) return
    // The default `end` excludes keys that start with a zero byte.
    const options = { ...this.#options, start: key, end: NO_BYTES, reverse: true, limit: 1 }
    for (const before of table.getKeys(options)) {
      if (compareBytes(before, 0, before.length, key, 0, key.length) >= 0)
        throw this.corrupt(`a lookup misses rows of the bucket ${bucket}`)
    }
  }

  /** Verifies a row whose stored value is `view[at, end)`. @returns the offset of its checksum */
  #verify(bucket: Bucket, key: Uint8Array, view: DataView, at: number, end: number): number {
    const checksumAt = end - CHECKSUM_BYTES
    const isRight =
      checksumAt >= at &&
      checksumOf(bucketIndex[bucket], key, view, at, checksumAt) === view.getUint32(checksumAt, true)
    if (isRight) return checksumAt
    const row = corruptRow(bucket, key, new Uint8Array(view.buffer, at, end - at))
    throw this.corrupt('a row has a wrong checksum', row)
  }

  /** @returns a value that is valid until the next read */
  #get(table: Table, key: Uint8Array): Lent | undefined {
    if (lent?.bytes.isGlobal === true) endLoan(lent.bytes, 0, lent.bytes.length)
    let bytes: ValueBuffer | undefined
    try {
      bytes = (table as ReadableTable).getBinaryFast(key, this.#options)
    } catch (error) {
      throw this.translate(error)
    }
    if (bytes === undefined) return undefined
    if (lent?.bytes !== bytes) {
      const { buffer: memory, byteOffset: at } = bytes
      lent = { bytes, memory, view: new DataView(memory), at }
    }
    return lent
  }

  /** Reports an error of LMDB if it means corruption. @returns the error to throw */
  translate(error: unknown): unknown {
    return isCorruption(error) ? this.corrupt(messageOf(error)) : error
  }

  /** Reports a corruption. @returns the error to throw */
  corrupt(what: string, row?: CorruptRow): BackendError {
    const error = corruptFile(this.#file.path, what, row)
    this.#file.onCorrupt(error)
    return error
  }
}
