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
 *       0   1 byte    bucket: 0 `key`, 1 `lease`, 2 `compaction` (see polled-rows.ts for the last two)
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
import { type DiskFile, crc32c } from '@etcd-ts/platform'
import type { GrowingFile } from './backup-store.ts'

const BUCKETS = ['key', 'lease', 'compaction'] as const
const MAGIC = Buffer.from('changes1')
const FILE_HEAD_BYTES = 16
const HEAD_BYTES = 24
const SUMMED_FROM = 8
const ROW_HEAD_BYTES = 9
/** The end of the length record. */
const RECORDS_FROM = FILE_HEAD_BYTES + HEAD_BYTES + ROW_HEAD_BYTES + 16
const READ_BYTES = 1024 * 1024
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
  readonly rows: readonly ChangeRow[]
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
    const bytes = Buffer.concat([head, lengthRecord(identity, 0), encode({ ...progress, rows: [] })])
    file.writeAt(bytes, 0)
    this.#sizeBytes = bytes.length
  }

  /** A failed write leaves no part of the record behind, and can be retried. */
  write(record: ChangeRecord): void {
    const bytes = encode(record)
    const hasRows = record.rows.length > 0
    const at = hasRows ? this.#sizeBytes : this.#rowsEnd
    try {
      this.#file.writeAt(bytes, at)
    } catch (error) {
      this.#file.truncate(this.#sizeBytes)
      throw error
    }
    this.#sizeBytes = at + bytes.length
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
  return encode({ timeMs: durableBytes, revision: 0, rows: [{ bucket: 'key', key, value }] })
}

function identityOf({ key, value }: ChangeRow): FileIdentity {
  return {
    timeMs: Number(Buffer.from(key).readBigUInt64LE()),
    clusterId: Buffer.from(value).readBigUInt64LE(),
  }
}

function encode({ timeMs, revision, rows }: ChangeRecord): Buffer {
  let length = HEAD_BYTES
  for (const { key, value } of rows) length += ROW_HEAD_BYTES + key.length + value.length
  const bytes = Buffer.allocUnsafe(length)
  bytes.writeUInt32LE(length - SUMMED_FROM, 0)
  bytes.writeBigUInt64LE(BigInt(Math.trunc(timeMs)), 8)
  bytes.writeBigUInt64LE(BigInt(revision), 16)
  let at = HEAD_BYTES
  for (const { bucket, key, value } of rows) {
    at = bytes.writeUInt8(BUCKETS.indexOf(bucket), at)
    at = bytes.writeUInt32LE(key.length, at)
    at = bytes.writeUInt32LE(value.length, at)
    bytes.set(key, at)
    bytes.set(value, at + key.length)
    at += key.length + value.length
  }
  bytes.writeUInt32LE(crc32c(bytes, SUMMED_FROM), 4)
  return bytes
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
  #held = Buffer.alloc(0)
  #heldFrom = 0

  /** @param options `wasSynced` if the length record is known to have been durable. Default: false */
  constructor(file: DiskFile, { wasSynced = false } = {}) {
    this.#file = file
    this.#sizeBytes = file.size()
    const head = this.#read(0, FILE_HEAD_BYTES)
    const isValid = head.length === FILE_HEAD_BYTES && head.subarray(0, MAGIC.length).equals(MAGIC)
    const bytes = this.#intactAt(FILE_HEAD_BYTES)
    const first = bytes && decode(bytes)
    this.isOlder = first !== undefined && first.revision > 0
    const length = first?.revision === 0 ? first : undefined
    this.identity = length?.rows[0] && identityOf(length.rows[0])
    this.clusterId = this.identity?.clusterId ?? (isValid ? head.readBigUInt64LE(MAGIC.length) : undefined)
    this.#durableBytes = Math.max(length?.timeMs ?? 0, wasSynced ? RECORDS_FROM : 0)
    // It may have grown and been synced just now.
    if (this.#durableBytes > this.#sizeBytes) this.#sizeBytes = file.size()
  }

  /** Yields the records in order. After corruption it continues with the next intact one. */
  *records(): Generator<ChangeRecord | Unreadable, void> {
    if (this.#sizeBytes < FILE_HEAD_BYTES) return yield { offset: 0, isCorrupt: this.#durableBytes > 0 }
    for (let at = FILE_HEAD_BYTES; at < Math.max(this.#sizeBytes, this.#durableBytes);) {
      const bytes = this.#intactAt(at)
      if (bytes !== undefined) {
        const record = decode(bytes)
        if (record.revision > 0) yield record
        at += bytes.length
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
      if ('offset' in record ? record.isCorrupt : record.rows.length > 0) return false
    }
    return true
  }

  /** Where the record at `at` claims to end. */
  #endOf(at: number): number {
    const head = this.#read(at, HEAD_BYTES)
    return head.length < HEAD_BYTES ? Infinity : at + SUMMED_FROM + head.readUInt32LE(0)
  }

  /** Returns the bytes from `at` to `end` if they are a record with a matching checksum. */
  #intactAt(at: number, end = this.#endOf(at)): Buffer | undefined {
    if (end < at + HEAD_BYTES || end > this.#sizeBytes) return undefined
    const bytes = this.#read(at, end - at)
    const isIntact = bytes.length === end - at && crc32c(bytes, SUMMED_FROM) === bytes.readUInt32LE(4)
    return isIntact ? bytes : undefined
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
      const chunk = Buffer.allocUnsafe(Math.max(length, READ_BYTES))
      this.#held = chunk.subarray(0, this.#file.readAt(chunk, at))
      this.#heldFrom = at
    }
    return this.#held.subarray(at - this.#heldFrom, at - this.#heldFrom + length)
  }
}

function decode(bytes: Buffer): ChangeRecord {
  const rows: ChangeRow[] = []
  for (let at = HEAD_BYTES; at < bytes.length;) {
    const bucket = BUCKETS[bytes.readUInt8(at)]!
    const keyAt = at + ROW_HEAD_BYTES
    const valueAt = keyAt + bytes.readUInt32LE(at + 1)
    at = valueAt + bytes.readUInt32LE(at + 5)
    rows.push({ bucket, key: bytes.subarray(keyAt, valueAt), value: bytes.subarray(valueAt, at) })
  }
  return { timeMs: Number(bytes.readBigUInt64LE(8)), revision: Number(bytes.readBigUInt64LE(16)), rows }
}
