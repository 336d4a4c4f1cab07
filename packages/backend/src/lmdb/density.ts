/**
 * Estimates how densely a table's leaves are filled. LMDB merges a leaf with its neighbor only when it is less than a
 * quarter full, so after a compaction most of the reclaimable space can be inside pages that are still in use.
 */
import { DiskReadDetector } from '@etcd-ts/platform'
import type { Bucket } from '../buckets.ts'
import { Branch } from './leaves.ts'
import {
  Flag,
  type PageFile,
  type PagedTable,
  HEADER_BYTES,
  NODE_HEADER_BYTES,
  OFFSETS_END_AT,
  nodeAt,
  uint16,
} from './pages.ts'
import { newestHead } from './file.ts'
import { openBuckets } from './rows.ts'

/** Approximate sample size, independent of the size of the table. */
const SAMPLED_LEAVES = 128
/** Sizes of a node's offset, and of the reference to a value on overflow pages. */
const OFFSET_BYTES = 2
const LONG_VALUE_BYTES = 24

/**
 * Simulates a defragmentation on a sample of evenly spaced leaves. The caller must pin the pages with a read
 * transaction.
 *
 * @returns the ratio of leaves after a defragmentation to leaves now, from 0 to 1
 * @throws BackendError `corruptFile`, or a file system error
 */
export function leafDensity(path: string, bucket: Bucket): number {
  const buckets = openBuckets(path, newestHead)
  const { pages } = buckets
  try {
    const capacity = pages.pageSize - HEADER_BYTES
    let free = capacity
    let leaves = 0
    let packedBytes = 0
    for (const { page, weight } of readingAhead(pages, sampleOf(pages, buckets.tableOf(bucket)))) {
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

/** A sampled page, which represents `weight` pages of its level. */
interface Sample {
  readonly page: number
  readonly weight: number
}

/** Returns about SAMPLED_LEAVES evenly spaced leaves of a table. */
function sampleOf(pages: PageFile, table: PagedTable): Sample[] {
  let samples: Sample[] = table.depth === 0 ? [] : [{ page: table.root, weight: 1 }]
  for (let level = 1; level < table.depth; level++) {
    const perBranch = Math.ceil(SAMPLED_LEAVES / samples.length)
    samples = Array.from(readingAhead(pages, samples), ({ page, weight }) => {
      const { children } = new Branch(pages, table, { page, low: undefined, high: undefined })
      const length = Math.min(children.length, perBranch)
      const step = children.length / length
      return Array.from({ length }, (_, i) => ({
        page: children[Math.floor((i + 0.5) * step)]!,
        weight: weight * step,
      }))
    }).flat()
  }
  return samples
}

/** Once a sampled page has come from the disk, all the others are read at once. The caller's thread waits for them. */
function* readingAhead(pages: PageFile, samples: readonly Sample[]): Generator<Sample> {
  const { pageSize } = pages
  let next = 0
  for (const detector = new DiskReadDetector(); next < samples.length && !detector.poll();)
    yield samples[next++]!
  const rest = samples.slice(next)
  for (const { page } of rest) pages.readAhead([page * pageSize, (page + 1) * pageSize])
  yield* rest
}

/** Returns the space that each row occupies in a leaf, in key order. */
function nodeSizes(leaf: Uint8Array): number[] {
  const sizes: number[] = []
  for (let i = 0; i < uint16(leaf, OFFSETS_END_AT) / OFFSET_BYTES; i++) {
    const node = nodeAt(leaf, 0, i)
    const isLong = (leaf[node + 4]! & Flag.long) !== 0
    const size = NODE_HEADER_BYTES + uint16(leaf, node + 6) + (isLong ? LONG_VALUE_BYTES : uint16(leaf, node))
    sizes.push(OFFSET_BYTES + size + (size % 2)) // nodes start at even offsets
  }
  return sizes
}
