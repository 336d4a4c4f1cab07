/**
 * The bbolt file format, version 2; docs/internals/formats/bbolt.md describes all of it. Numbers are little-endian.
 *
 *     page            16 bytes of header, then its content; page `n` starts at `n` times the page size
 *       0   8 bytes   its own number
 *       8   2 bytes   kind: 1 branch, 2 leaf, 4 meta, 16 free list
 *      10   2 bytes   count of elements
 *      12   4 bytes   overflow pages that follow, without headers of their own
 *
 *     element of a branch                         element of a leaf
 *       0   4 bytes   offset of the key             0   4 bytes   1: the value is a bucket
 *       4   4 bytes   length of the key             4   4 bytes   offset of the key; the value follows it
 *       8   8 bytes   child page                    8   4 bytes   length of the key
 *                                                  12   4 bytes   length of the value
 *     Offsets are relative to the start of the element.
 *
 *     meta            in pages 0 and 1, after the header
 *       0   4 bytes   magic 0xED0CDAED
 *       4   4 bytes   version, 2
 *       8   4 bytes   page size
 *      16   8 bytes   root page of the root bucket
 *      32   8 bytes   page of the free list, all ones for none
 *      40   8 bytes   high-water mark, in pages
 *      48   8 bytes   transaction id; the valid meta with the higher one is current
 *      56   8 bytes   FNV-1a of the preceding 56 bytes
 *
 *     value that is a bucket
 *       0   8 bytes   root page, 0 for an inline bucket, whose leaf follows at 16
 */

export const PAGE_BYTES = 4096
export const PAGE_HEADER_BYTES = 16
export const ELEMENT_BYTES = 16
export const BUCKET_HEADER_BYTES = 16
const META_BYTES = 64
const META_SUMMED_BYTES = 56

export const BRANCH = 1
export const LEAF = 2
const META = 4
/** Marks a leaf element whose value is a bucket. */
export const BUCKET = 1

const MAGIC = 0xed0cdaed
const VERSION = 2
const NO_FREE_LIST = 0xffff_ffff_ffff_ffffn
export const FIRST_PAGE = 2
export const PAGE_BYTES_MIN = 512
export const PAGE_BYTES_MAX = 65_536

/** A file on a disk or in memory. */
export interface BboltSource {
  readonly path: string
  size(): number
  /** @returns the number of bytes read, which is less than `out.length` only at the end of the file */
  readAt(out: Uint8Array, position: number): number
}

export function isBbolt(source: BboltSource): boolean {
  const head = Buffer.alloc(PAGE_HEADER_BYTES + 4)
  return source.readAt(head, 0) === head.length && head.readUInt32LE(PAGE_HEADER_BYTES) === MAGIC
}

export interface Meta {
  readonly pageBytes: number
  readonly rootPage: number
  readonly pageCount: number
  readonly transaction: bigint
}

const FNV_OFFSET = 0xcbf29ce484222325n
const FNV_PRIME = 0x100000001b3n
const MASK_64 = 0xffff_ffff_ffff_ffffn

function fnv1a(bytes: Uint8Array): bigint {
  let sum = FNV_OFFSET
  for (const byte of bytes) sum = ((sum ^ BigInt(byte)) * FNV_PRIME) & MASK_64
  return sum
}

/** Encodes meta page 0 or 1 into the first `PAGE_BYTES` of `out`. */
export function writeMetaPage(out: Buffer, page: number, meta: Meta): void {
  out.fill(0, 0, PAGE_BYTES)
  out.writeUInt32LE(page, 0)
  out.writeUInt16LE(META, 8)
  const at = PAGE_HEADER_BYTES
  out.writeUInt32LE(MAGIC, at)
  out.writeUInt32LE(VERSION, at + 4)
  out.writeUInt32LE(meta.pageBytes, at + 8)
  out.writeBigUInt64LE(BigInt(meta.rootPage), at + 16)
  out.writeBigUInt64LE(NO_FREE_LIST, at + 32)
  out.writeBigUInt64LE(BigInt(meta.pageCount), at + 40)
  out.writeBigUInt64LE(meta.transaction, at + 48)
  out.writeBigUInt64LE(fnv1a(out.subarray(at, at + META_SUMMED_BYTES)), at + META_SUMMED_BYTES)
}

/** Decodes a meta page from its first 80 bytes. @returns a description of the problem if it is invalid */
export function readMetaPage(page: Buffer): Meta | string {
  if (page.length < PAGE_HEADER_BYTES + META_BYTES) return 'cut off'
  const meta = page.subarray(PAGE_HEADER_BYTES, PAGE_HEADER_BYTES + META_BYTES)
  if (meta.readUInt32LE(0) !== MAGIC) return 'not of a bbolt file'
  if (meta.readUInt32LE(4) !== VERSION) return `of version ${meta.readUInt32LE(4)}`
  if (meta.readBigUInt64LE(META_SUMMED_BYTES) !== fnv1a(meta.subarray(0, META_SUMMED_BYTES))) {
    return 'not what its checksum says'
  }
  return {
    pageBytes: meta.readUInt32LE(8),
    rootPage: readPageNumber(meta, 16),
    pageCount: readPageNumber(meta, 40),
    transaction: meta.readBigUInt64LE(48),
  }
}

/** @returns Infinity for a page number too large for any file */
export function readPageNumber(bytes: Buffer, at: number): number {
  const high = bytes.readUInt32LE(at + 4)
  return high > 0xffff ? Infinity : high * 0x1_0000_0000 + bytes.readUInt32LE(at)
}

/** @param page below 2^53 */
export function writePageNumber(out: DataView, page: number, at: number): void {
  out.setUint32(at, page % 0x1_0000_0000, true)
  out.setUint32(at + 4, Math.floor(page / 0x1_0000_0000), true)
}

/** Encodes the header of a bucket's value. @param rootPage 0 for an inline bucket */
export function bucketHeader(rootPage: number): Buffer {
  const header = Buffer.alloc(BUCKET_HEADER_BYTES)
  header.writeBigUInt64LE(BigInt(rootPage))
  return header
}

export function pagesFor(bytes: number): number {
  return Math.ceil(bytes / PAGE_BYTES)
}
