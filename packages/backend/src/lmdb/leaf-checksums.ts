/**
 * Verifies the checksums of all rows in a leaf with one CRC. The processor's CRC instruction is several times faster
 * than tables, but a call of the addon costs more than a typical row.
 *
 * A CRC is a remainder. With the initial value XORed into its first four bytes, and with its checksum inverted, an intact
 * row is a multiple of the polynomial, and so is any sequence of such rows and zeros. One corrupt row is thus found
 * exactly as by its own checksum, and several cancel out with a probability of 2^-32.
 */
import { crc32cOfView } from '@etcd-ts/platform'
import { CHECKSUM_BYTES } from '../checksums.ts'
import { Flag, HEADER_BYTES, NODE_HEADER_BYTES, type PageFile, nodeAt } from './pages.ts'

/** A remainder of zero, as `crc32c` takes and returns it. */
const NO_REMAINDER = 0xffff_ffff

/**
 * Whether every row whose value is in the leaf at `memory[at]` has the right checksum. `checkLeaf` must have accepted the
 * leaf and counted its `rows`.
 */
export function hasIntactRows(pages: PageFile, at: number, rows: number, bucket: number): boolean {
  const { memory, view, pageSize, scratchAt } = pages
  memory.copyWithin(scratchAt, at, at + pageSize)
  let start = scratchAt + pageSize
  for (let row = 0; row < rows; row++) {
    const node = nodeAt(memory, at, row)
    const copy = node - at + scratchAt
    const isLong = view.getUint16(node + 4, true) === Flag.long
    const length = isLong ? HEADER_BYTES : view.getUint32(node, true)
    if (length < CHECKSUM_BYTES) return false
    const keyAt = copy + NODE_HEADER_BYTES
    const end = keyAt + view.getUint16(node + 6, true) + length
    start = Math.min(start, copy)
    // The node's header and padding are not part of the row.
    view.setFloat64(copy, 0)
    if (end % 2 === 1) view.setUint8(end, 0)
    if (isLong) {
      Uint8Array.prototype.fill.call(memory, 0, keyAt, end)
    } else {
      view.setInt32(keyAt, view.getInt32(keyAt, true) ^ ~bucket, true)
      view.setInt32(end - CHECKSUM_BYTES, ~view.getInt32(end - CHECKSUM_BYTES, true), true)
    }
  }
  return crc32cOfView(view, start, scratchAt + pageSize, NO_REMAINDER) === NO_REMAINDER
}
