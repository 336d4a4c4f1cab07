/**
 * A change file is a header followed by records. Each record holds the rows that a group of changes adds to a member's database. Numbers are
 * little-endian.
 *
 *     header
 *       0   8 bytes   `changes1`
 *       8   8 bytes   id of the cluster
 *
 *     record
 *       0   4 bytes   length of what follows the checksum
 *       4   4 bytes   CRC-32C of those bytes
 *       8   8 bytes   time at which the changes arrived, in milliseconds since 1970
 *      16   8 bytes   revision through which the file is complete after this record
 *      24             rows
 *
 *     row
 *       0   1 byte    bucket: 0 `key`, 1 `lease`, 2 `compaction` (see polled-rows.ts for these two), 3 `v2` (v2-rows.ts)
 *       1   4 bytes   length of the key
 *       5   4 bytes   length of the value
 *       9             key, value
 *
 * A record without rows is a progress record: at its time, the cluster had no later revision. It overwrites a progress
 * record that directly precedes it, so an idle file does not grow. Its time is 0 if it is unknown.
 *
 * The first record is the length record, which has revision 0. In place of a time it has the offset up to which the
 * rows are durable, which tells corruption and truncation from a torn write. It is rewritten after each sync. Its one
 * row identifies the file: the key is the time in the file's name, and the value is the id of the cluster, 8 bytes each.
 *
 * Older files have no length record, and a progress record only at their end. Older readers skip both.
 */
import { type DiskFile, allocateShortLived, crc32c } from '@etcd-ts/platform'
import type { GrowingFile } from './backup-store.ts'

const BUCKETS = ['key', 'lease', 'compaction', 'v2'] as const
const MAGIC = Buffer.from('changes1')
const FILE_HEAD_BYTES = 16
const HEAD_BYTES = 24
const SUMMED_FROM = 8
const ROW_HEAD_BYTES = 9
/** The end of the length record. */
const RECORDS_FROM = FILE_HEAD_BYTES + HEAD_BYTES + ROW_HEAD_BYTES + 16
/** Records are read and encoded in chunks of this size. Larger buffers would live long enough to need a full collection. */
const CHUNK_BYTES = 64 * 1024
/** A longer record is not assembled in memory. */
const WHOLE_BYTES_MAX = 4 * 1024 * 1024
/** The years 2004 to 2248. The search for a record computes a checksum only where it finds such a time. */
const PLAUSIBLE_MS = { min: 2 ** 40, max: 2 ** 43 }

/** A database row. Its bytes are views that are valid until the next record is read. */
export interface ChangeRow {
  readonly bucket: (typeof BUCKETS)[number]
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** Changes that arrived together. */
export interface ChangeRecord {
  readonly timeMs: number
  readonly revision: number
  /** Can be iterated repeatedly. One revision may delete millions of keys, so the rows are never all objects at once. */
  readonly rows: Iterable<ChangeRow>
}

/** The first row that `isWanted` accepts; by default, the first row. */
export function findRow(
  { rows }: ChangeRecord,
  isWanted: (row: ChangeRow) => boolean = () => true,
): ChangeRow | undefined {
  for (const row of rows) if (isWanted(row)) return row
  return undefined
}

export function isProgress(record: ChangeRecord): boolean {
  return findRow(record) === undefined
}

/** A place where a record should be. */
export interface Unreadable {
  readonly offset: number
  /** False if an interrupted write explains it. Nothing follows it then. */
  readonly isCorrupt: boolean
}

/** What tells a change file from one that has taken its place. */
export interface FileIdentity {
  readonly clusterId: bigint
  /** When it was started. */
  readonly timeMs: number
}

export class ChangeWriter {
  readonly #file: GrowingFile
  readonly #identity: FileIdentity
  #sizeBytes: number
  /** The end of the last record with rows. At most one progress record follows. */
  #rowsEnd = RECORDS_FROM

  /** @param progress the file's first progress record */
  constructor(file: GrowingFile, identity: FileIdentity, progress: Omit<ChangeRecord, 'rows'>) {
    this.#file = file
    this.#identity = identity
    const head = Buffer.alloc(FILE_HEAD_BYTES)
    head.set(MAGIC)
    head.writeBigUInt64LE(identity.clusterId, MAGIC.length)
    const bytes = Buffer.concat([head, lengthRecord(identity, 0), ...encode({ ...progress, rows: [] })])
    file.writeAt(bytes, 0)
    this.#sizeBytes = bytes.length
  }

  /** A failed write leaves no part of the record behind, and can be retried. */
  write(record: ChangeRecord): void {
    const hasRows = !isProgress(record)
    let at = hasRows ? this.#sizeBytes : this.#rowsEnd
    try {
      for (const chunk of encode(record)) {
        this.#file.writeAt(chunk, at)
        at += chunk.length
      }
    } catch (error) {
      this.#file.truncate(this.#sizeBytes)
      throw error
    }
    this.#sizeBytes = at
    if (hasRows) this.#rowsEnd = this.#sizeBytes
  }

  /** Resolves when all records are durable. */
  async sync(): Promise<void> {
    const durableBytes = this.#rowsEnd
    await this.#file.datasync()
    try {
      this.#file.writeAt(lengthRecord(this.#identity, durableBytes), FILE_HEAD_BYTES)
    } catch {
      // A full copy-on-write file system rejects even this. The previous length is still true.
    }
  }

  close(): void {
    this.#file.close()
  }
}

function lengthRecord({ clusterId, timeMs }: FileIdentity, durableBytes: number): Buffer {
  const [key, value] = [Buffer.alloc(8), Buffer.alloc(8)]
  key.writeBigUInt64LE(BigInt(timeMs))
  value.writeBigUInt64LE(clusterId)
  return Buffer.concat([
    ...encode({ timeMs: durableBytes, revision: 0, rows: [{ bucket: 'key', key, value }] }),
  ])
}

function identityOf({ key, value }: ChangeRow): FileIdentity {
  return {
    timeMs: Number(Buffer.from(key).readBigUInt64LE()),
    clusterId: Buffer.from(value).readBigUInt64LE(),
  }
}

/**
 * Yields a record's bytes in order, so that an interrupted write leaves a prefix. The checksum comes first, so a long
 * record is encoded twice, and each of its chunks is valid only until the next is requested.
 */
function* encode({ timeMs, revision, rows }: ChangeRecord): Generator<Buffer, void> {
  const head = Buffer.alloc(HEAD_BYTES)
  head.writeBigUInt64LE(BigInt(Math.trunc(timeMs)), 8)
  head.writeBigUInt64LE(BigInt(revision), 16)
  const parts = [head]
  let length = HEAD_BYTES
  let checksum = crc32c(head, SUMMED_FROM)
  for (const chunk of chunksOf(rows)) {
    length += chunk.length
    checksum = crc32c(chunk, 0, chunk.length, checksum)
    if (length <= WHOLE_BYTES_MAX) parts.push(Buffer.from(chunk))
  }
  head.writeUInt32LE(length - SUMMED_FROM, 0)
  head.writeUInt32LE(checksum, 4)
  if (length <= WHOLE_BYTES_MAX) return yield Buffer.concat(parts)
  yield head
  yield* chunksOf(rows)
}

let scratch: Buffer | undefined

function* chunksOf(rows: Iterable<ChangeRow>): Generator<Buffer, void> {
  let bytes = (scratch ??= Buffer.allocUnsafe(CHUNK_BYTES))
  let at = 0
  for (const { bucket, key, value } of rows) {
    const length = ROW_HEAD_BYTES + key.length + value.length
    if (at + length > bytes.length) {
      yield bytes.subarray(0, at)
      at = 0
      if (length > bytes.length) bytes = Buffer.allocUnsafe(length)
    }
    at = bytes.writeUInt8(BUCKETS.indexOf(bucket), at)
    at = bytes.writeUInt32LE(key.length, at)
    at = bytes.writeUInt32LE(value.length, at)
    bytes.set(key, at)
    bytes.set(value, at + key.length)
    at += key.length + value.length
  }
  yield bytes.subarray(0, at)
}

/** Reads a change file, which may be corrupt, or growing. */
export class ChangeReader {
  /** Undefined if the file has no intact length record. */
  readonly identity: FileIdentity | undefined
  /** Without `identity` it comes from the header, which has no checksum. Undefined if that is not valid either. */
  readonly clusterId: bigint | undefined
  /** Whether the file is of the older form, which does not show whether the backup had fallen behind. */
  readonly isOlder: boolean
  readonly #file: DiskFile
  readonly #durableBytes: number
  #sizeBytes: number
  #held: Buffer = Buffer.alloc(0)
  #heldFrom = 0

  /** @param options `wasSynced` if the length record is known to have been durable. Default: false */
  constructor(file: DiskFile, { wasSynced = false } = {}) {
    this.#file = file
    this.#sizeBytes = file.size()
    const head = this.#read(0, FILE_HEAD_BYTES)
    const isValid = head.length === FILE_HEAD_BYTES && head.subarray(0, MAGIC.length).equals(MAGIC)
    const first = this.#intactAt(FILE_HEAD_BYTES)?.record
    this.isOlder = first !== undefined && first.revision > 0
    const length = first?.revision === 0 ? first : undefined
    const row = length && findRow(length)
    this.identity = row && identityOf(row)
    this.clusterId = this.identity?.clusterId ?? (isValid ? head.readBigUInt64LE(MAGIC.length) : undefined)
    this.#durableBytes = Math.max(length?.timeMs ?? 0, wasSynced ? RECORDS_FROM : 0)
    // It may have grown and been synced just now.
    if (this.#durableBytes > this.#sizeBytes) this.#sizeBytes = file.size()
  }

  /** Yields the records in order. After corruption it continues with the next intact one. */
  *records(): Generator<ChangeRecord | Unreadable, void> {
    if (this.#sizeBytes < FILE_HEAD_BYTES) return yield { offset: 0, isCorrupt: this.#durableBytes > 0 }
    for (let at = FILE_HEAD_BYTES; at < Math.max(this.#sizeBytes, this.#durableBytes);) {
      const intact = this.#intactAt(at)
      if (intact !== undefined) {
        if (intact.record.revision > 0) yield intact.record
        at = intact.end
        continue
      }
      const next = this.#intactAfter(at)
      const isDurable = at < this.#durableBytes
      yield { offset: at, isCorrupt: isDurable || next !== undefined || this.#wasWrittenWhole(at) }
      // What looks like a record inside a torn write may be a client's value.
      if (next === undefined || (!isDurable && this.#endOf(at) > this.#sizeBytes)) return
      at = next
    }
  }

  /** Whether the file shows no sign of a sync or of a change. */
  isUnused(): boolean {
    if (this.isOlder || this.#durableBytes > 0) return false
    for (const record of this.records()) {
      if ('offset' in record ? record.isCorrupt : !isProgress(record)) return false
    }
    return true
  }

  /** Where the record at `at` claims to end. */
  #endOf(at: number): number {
    const head = this.#read(at, HEAD_BYTES)
    return head.length < HEAD_BYTES ? Infinity : at + SUMMED_FROM + head.readUInt32LE(0)
  }

  /** Returns the record from `at` to `end` if its checksum matches. Its rows can be read while the file is open. */
  #intactAt(at: number, end = this.#endOf(at)): { record: ChangeRecord; end: number } | undefined {
    if (end < at + HEAD_BYTES || end > this.#sizeBytes) return undefined
    // One read, because a progress record may be overwritten at any time.
    const first = this.#read(at, Math.min(end - at, CHUNK_BYTES))
    if (first.length < HEAD_BYTES) return undefined
    let checksum = crc32c(first, SUMMED_FROM)
    for (let from = at + first.length; from < end;) {
      const bytes = this.#read(from, Math.min(end - from, CHUNK_BYTES))
      if (bytes.length === 0) return undefined
      checksum = crc32c(bytes, 0, bytes.length, checksum)
      from += bytes.length
    }
    if (checksum !== first.readUInt32LE(4)) return undefined
    const rows = { [Symbol.iterator]: () => this.#rows(at + HEAD_BYTES, end) }
    return {
      record: { timeMs: Number(first.readBigUInt64LE(8)), revision: Number(first.readBigUInt64LE(16)), rows },
      end,
    }
  }

  *#rows(from: number, end: number): Generator<ChangeRow, void> {
    for (let at = from; at < end;) {
      const head = this.#read(at, ROW_HEAD_BYTES)
      const valueAt = ROW_HEAD_BYTES + head.readUInt32LE(1)
      const length = valueAt + head.readUInt32LE(5)
      const bytes = this.#read(at, length)
      if (bytes.length < length) throw new Error('a change file was truncated while it was read')
      at += length
      yield {
        bucket: BUCKETS[head[0]!]!,
        key: bytes.subarray(ROW_HEAD_BYTES, valueAt),
        value: bytes.subarray(valueAt),
      }
    }
  }

  /** Returns the offset of the first intact record after the unreadable one at `from`. */
  #intactAfter(from: number): number | undefined {
    const end = this.#endOf(from)
    if (end < this.#sizeBytes && this.#intactAt(end) !== undefined) return end
    for (let at = from + HEAD_BYTES; ; at++) {
      const head = this.#read(at, HEAD_BYTES)
      if (head.length < HEAD_BYTES || at >= this.#sizeBytes) return undefined
      const timeMs = head.readUInt32LE(12) * 2 ** 32
      if (timeMs >= PLAUSIBLE_MS.min && timeMs < PLAUSIBLE_MS.max && this.#intactAt(at)) return at
    }
  }

  /** Whether the last record has rows and lacks no bytes. A power failure can leave zeros in their place. */
  #wasWrittenWhole(at: number): boolean {
    if (this.#sizeBytes - at <= HEAD_BYTES) return false
    const end = this.#endOf(at)
    const hasEnd = end > at + HEAD_BYTES && end <= this.#sizeBytes
    if (hasEnd && this.#read(end - ROW_HEAD_BYTES, ROW_HEAD_BYTES).some((byte) => byte !== 0)) return true
    // Only its length may be wrong.
    return this.#intactAt(at, this.#sizeBytes) !== undefined
  }

  /** @returns fewer bytes at the end of the file */
  #read(at: number, length: number): Buffer {
    if (at < this.#heldFrom || at + length > this.#heldFrom + this.#held.length) {
      const chunk = allocateShortLived(Math.max(length, CHUNK_BYTES))
      this.#held = chunk.subarray(0, this.#file.readAt(chunk, at))
      this.#heldFrom = at
    }
    return this.#held.subarray(at - this.#heldFrom, at - this.#heldFrom + length)
  }
}
