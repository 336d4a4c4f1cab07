/**
 * Estimates how many of the leaves of a table its rows would need after a defragmentation. LMDB merges a leaf with its neighbor
 * only when it is less than a quarter full, so after a compaction most of the unused space can be inside the pages in use.
 */
import type { Bucket } from './buckets.ts'
import { Flag, HEADER_BYTES, NODE_HEADER_BYTES } from './lmdb-pages.ts'
import { PLACES_END_AT, PageFile, uint16 } from './lmdb-rows.ts'

/** About this many leaves are read, however large the table is. */
const SAMPLED_LEAVES = 128
/** In a leaf: the place of a node, and the reference to a value that has pages of its own. */
const PLACE_BYTES = 2
const LONG_VALUE_BYTES = 24

/**
 * Packs the rows of evenly spaced leaves into full pages, as a defragmentation would. An LMDB transaction has to pin the pages.
 *
 * @returns full pages for each present leaf, between 0 and 1
 * @throws BackendError `damagedFile`, a file system error
 */
export function leafDensity(path: string, bucket: Bucket): number {
  const pages = new PageFile(path)
  try {
    const capacity = pages.pageSize - HEADER_BYTES
    let free = capacity
    let leaves = 0
    let packedBytes = 0
    for (const { page, weight } of pages.sampleOf(pages.tableOf(bucket), SAMPLED_LEAVES)) {
      let bytes = 0
      for (const size of nodeSizes(pages.read(page, 1))) {
        if (size > free) {
          bytes += free
          free = capacity
        }
        bytes += size
        free -= size
      }
      leaves += weight
      packedBytes += weight * bytes
    }
    return leaves === 0 ? 1 : Math.min(1, packedBytes / capacity / leaves)
  } finally {
    pages.close()
  }
}

/** Returns the bytes that each row takes in a leaf, in the order of the keys. */
function nodeSizes(leaf: Uint8Array): number[] {
  const sizes: number[] = []
  for (let at = 0; at < uint16(leaf, PLACES_END_AT); at += PLACE_BYTES) {
    const node = HEADER_BYTES + uint16(leaf, HEADER_BYTES + at)
    const isLong = (leaf[node + 4]! & Flag.long) !== 0
    const size = NODE_HEADER_BYTES + uint16(leaf, node + 6) + (isLong ? LONG_VALUE_BYTES : uint16(leaf, node))
    sizes.push(PLACE_BYTES + size + (size % 2)) // nodes begin at even offsets
  }
  return sizes
}
