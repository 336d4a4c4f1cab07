/**
 * The checksums of a data file. All numbers are little-endian.
 *
 *     row       key, value, CRC-32C of both (4 bytes), seeded with the bucket's index
 *     digests   format (1 byte), then for each bucket: number of rows (6 bytes), sum of their checksums (4 bytes)
 *
 * A row's checksum finds changed bytes. A bucket's digest finds rows that are missing, stale or extra.
 */
import { crc32c, crc32cOfView } from '@etcd-ts/platform'
import { bucketNames } from './buckets.ts'

export const CHECKSUM_BYTES = 4
const FORMAT = 3
const COUNT_BYTES = 6
const DIGEST_BYTES = COUNT_BYTES + CHECKSUM_BYTES

/** Computes the checksum of a row whose key and value are `view[keyAt, end)`. */
export function checksumAt(bucket: number, view: DataView, keyAt: number, end: number): number {
  return crc32cOfView(view, keyAt, end, bucket)
}

/** Computes the checksum of a row whose value is `view[valueAt, end)`. */
export function checksumOf(
  bucket: number,
  key: Uint8Array,
  view: DataView,
  valueAt: number,
  end: number,
): number {
  return crc32cOfView(view, valueAt, end, crc32c(key, 0, key.length, bucket))
}

/** Summarizes a set of rows, whatever their order. */
export class Digest {
  count = 0
  /** A signed 32-bit integer. */
  sum = 0

  add(checksum: number): void {
    this.count++
    this.sum = (this.sum + checksum) | 0
  }

  remove(checksum: number): void {
    this.count--
    this.sum = (this.sum - checksum) | 0
  }

  equals(other: Digest): boolean {
    return this.count === other.count && this.sum === other.sum
  }
}

export function emptyDigests(): Digest[] {
  return bucketNames.map(() => new Digest())
}

export function encodeDigests(digests: readonly Digest[]): Buffer {
  const bytes = Buffer.alloc(1 + digests.length * DIGEST_BYTES)
  let at = bytes.writeUInt8(FORMAT)
  // A count is negative if stale rows were deleted. The next verification reports that.
  for (const { count, sum } of digests) at = bytes.writeInt32LE(sum, bytes.writeIntLE(count, at, COUNT_BYTES))
  return bytes
}

/** @returns one digest per bucket; undefined if `row` is corrupt or in a later format */
export function decodeDigests(row: Uint8Array): Digest[] | undefined {
  if (row.length !== 1 + bucketNames.length * DIGEST_BYTES || row[0] !== FORMAT) return undefined
  const bytes = Buffer.from(row.buffer, row.byteOffset, row.length)
  const digests = emptyDigests()
  digests.forEach((digest, bucket) => {
    const at = 1 + bucket * DIGEST_BYTES
    digest.count = bytes.readIntLE(at, COUNT_BYTES)
    digest.sum = bytes.readInt32LE(at + COUNT_BYTES)
  })
  return digests
}
