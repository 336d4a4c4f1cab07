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
 *      24             rows; none in a progress record, which only advances the time
 *
 *     row
 *       0   1 byte    bucket: 0 `key`, 1 `lease`, 2 `compaction` (see polled-rows.ts for the last two)
 *       1   4 bytes   length of the key
 *       5   4 bytes   length of the value
 *       9             key, value
 *
 * The next record overwrites a progress record, so an idle file does not grow. No record is shorter, so none of it is left
 * over. The file ends at the first record that is incomplete or fails its checksum.
 */
import { type DiskFile, crc32c } from '@etcd-ts/platform'
import type { GrowingFile } from './backup-store.ts'

const BUCKETS = ['key', 'lease', 'compaction'] as const
const MAGIC = Buffer.from('changes1')
const FILE_HEAD_BYTES = 16
const HEAD_BYTES = 24
const SUMMED_FROM = 8
const ROW_HEAD_BYTES = 9
const READ_BYTES = 1024 * 1024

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

export class ChangeWriter {
  readonly #file: GrowingFile
  #end = FILE_HEAD_BYTES

  constructor(file: GrowingFile, clusterId: bigint) {
    this.#file = file
    const head = Buffer.alloc(FILE_HEAD_BYTES)
    head.set(MAGIC)
    head.writeBigUInt64LE(clusterId, MAGIC.length)
    file.writeAt(head, 0)
  }

  /** A failed write can be retried, and the retry overwrites the partial record. */
  write(record: ChangeRecord): void {
    const bytes = encode(record)
    this.#file.writeAt(bytes, this.#end)
    if (record.rows.length > 0) this.#end += bytes.length
  }

  /** Resolves when all records are durable. */
  sync(): Promise<void> {
    return this.#file.datasync()
  }

  close(): void {
    this.#file.close()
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

/** Returns the cluster id of a change file, or undefined if it has no valid header. */
export function clusterOf(file: DiskFile): bigint | undefined {
  const head = Buffer.alloc(FILE_HEAD_BYTES)
  const isIntact = file.readAt(head, 0) === head.length && head.subarray(0, MAGIC.length).equals(MAGIC)
  return isIntact ? head.readBigUInt64LE(MAGIC.length) : undefined
}

/** Yields the records of a file, up to the first that is incomplete or corrupt. */
export function* recordsOf(file: DiskFile): Generator<ChangeRecord, void> {
  const sizeBytes = file.size()
  let held = Buffer.alloc(0)
  let heldFrom = 0
  const read = (at: number, length: number): Buffer => {
    if (at + length > heldFrom + held.length) {
      const chunk = Buffer.allocUnsafe(Math.max(length, READ_BYTES))
      held = chunk.subarray(0, file.readAt(chunk, at))
      heldFrom = at
    }
    return held.subarray(at - heldFrom, at - heldFrom + length)
  }
  for (let at = FILE_HEAD_BYTES; at + HEAD_BYTES <= sizeBytes;) {
    const length = SUMMED_FROM + read(at, HEAD_BYTES).readUInt32LE(0)
    if (length < HEAD_BYTES || at + length > sizeBytes) return
    const bytes = read(at, length)
    if (bytes.length < length || crc32c(bytes, SUMMED_FROM) !== bytes.readUInt32LE(4)) return
    yield {
      timeMs: Number(bytes.readBigUInt64LE(8)),
      revision: Number(bytes.readBigUInt64LE(16)),
      rows: rowsIn(bytes),
    }
    at += length
  }
}

function rowsIn(bytes: Buffer): ChangeRow[] {
  const rows: ChangeRow[] = []
  for (let at = HEAD_BYTES; at < bytes.length;) {
    const bucket = BUCKETS[bytes.readUInt8(at)]!
    const keyAt = at + ROW_HEAD_BYTES
    const valueAt = keyAt + bytes.readUInt32LE(at + 1)
    at = valueAt + bytes.readUInt32LE(at + 5)
    rows.push({ bucket, key: bytes.subarray(keyAt, valueAt), value: bytes.subarray(valueAt, at) })
  }
  return rows
}
