/**
 * Finds the pages of a row that are not in the page cache, and has them read on other threads. Nothing that is read here is passed
 * on, so little is verified: a corrupt page only leaves a row cold, and the real read reports it.
 */
// oxlint-disable-next-line no-restricted-imports -- LMDB does its own I/O, which bypasses `Disk`
import { readSync } from 'node:fs'
import { type TaskSignal, cacheTestOf, diskReads } from '@etcd-ts/platform'
import type { PageCache } from '../backend.ts'
import { compareBytes } from '../key-order.ts'
import type { LmdbFile } from './open.ts'
import {
  DEPTH_MAX,
  Flag,
  HEADER_BYTES,
  KIND_AT,
  Kind,
  NODE_HEADER_BYTES,
  OFFSETS_END_AT,
  nodeAt,
  uint16,
} from './pages.ts'
import { readInPool } from './pooled-reads.ts'
import { ReadPlan, type Span, fitsIntoCache } from './read-plan.ts'
import type { LmdbView } from './view.ts'

/** A prefetch leaves out the rows beyond this size. They could be evicted before they are read. */
const PREFETCH_BYTES = 1024 * 1024
/** A round reads one more level of the tree for all rows. A commit changes the tree, so the depth does not bound their number. */
const ROUNDS_MAX = 8

/** What is known about the commit that was looked at last. */
interface Tree {
  readonly view: LmdbView
  readonly root: number | undefined
  readonly pageSize: number
  readonly fileBytes: number
  /** The pages that led to the last row, by depth. They have just been used, so they count as cached. */
  readonly path: number[]
}

export class RowPages implements PageCache {
  readonly diskReads = diskReads
  readonly #live: () => LmdbFile
  readonly #cacheTests = new WeakMap<LmdbFile, ReturnType<typeof cacheTestOf>>()
  /** The contents of `Tree.path`. */
  readonly #pages: Buffer[] = []
  #tree: Tree | undefined

  /** @param live returns the live file, which a defragmentation changes */
  constructor(live: () => LmdbFile) {
    this.#live = live
  }

  has(key: Uint8Array): boolean {
    return this.#missingSpan(key) === undefined
  }

  async prefetch(keys: readonly Uint8Array[], signal?: TaskSignal): Promise<void> {
    const [fetched, planned] = [new Set<number>(), new Set<number>()]
    for (let round = 0, count = keys.length; round < ROUNDS_MAX && signal?.aborted !== true; round++) {
      const spans = new Map<number, Span>()
      for (let i = 0, bytes = 0; i < count; i++) {
        const span = this.#missingSpan(keys[i]!, fetched)
        if (span === undefined) continue
        spans.set(span[0], span)
        if ((bytes += span[1] - span[0]) >= PREFETCH_BYTES) count = i + 1
      }
      if (spans.size === 0) return
      const plan = new ReadPlan(planned, fitsIntoCache(this.#tree!.fileBytes))
      for (const span of spans.values()) {
        plan.add(span)
        fetched.add(span[0])
      }
      await readInPool(this.#live(), plan.reads, signal)
    }
  }

  /** Returns the first branch, leaf or value on the way to a row that is neither cached nor starts at one of `fetched`. */
  #missingSpan(key: Uint8Array, fetched?: ReadonlySet<number>): Span | undefined {
    try {
      const file = this.#live()
      const { root, pageSize, fileBytes, path } = this.#treeOf(file)
      const isCached = this.#cacheTests.get(file)!
      const missing = (page: number, bytes: number): Span | undefined => {
        const [start, end] = [page * pageSize, page * pageSize + bytes]
        return end > fileBytes || fetched?.has(start) === true || isCached(start, end)
          ? undefined
          : [start, end]
      }
      for (let depth = 0, number = root; number !== undefined && depth < DEPTH_MAX; depth++) {
        const page = (this.#pages[depth] ??= Buffer.allocUnsafeSlow(pageSize))
        if (path[depth] !== number) {
          const span = missing(number, pageSize)
          if (span !== undefined) return span
          path.length = depth
          readSync(file.descriptor, page, 0, pageSize, number * pageSize)
          if (page.readUIntLE(0, 6) !== number) break
          path.push(number)
        }
        const node = lastNodeUpTo(page, key)
        if (uint16(page, KIND_AT) === Kind.branch) {
          number = page.readUIntLE(node, 6)
          continue
        }
        const [keyAt, keyLength] = [node + NODE_HEADER_BYTES, uint16(page, node + 6)]
        const isRow = keyLength <= key.length && compareBytes(page, keyAt, keyLength, key, 0, keyLength) === 0
        if (!isRow || uint16(page, node + 4) !== Flag.long) break
        return missing(page.readUIntLE(keyAt + keyLength, 6), HEADER_BYTES + page.readUInt32LE(node))
      }
    } catch {
      // The file is corrupt or closed.
    }
    return undefined
  }

  #treeOf(file: LmdbFile): Tree {
    const { view } = file
    if (this.#tree?.view === view) return this.#tree
    if (!this.#cacheTests.has(file)) {
      this.#cacheTests.set(file, cacheTestOf(file.path))
      this.#pages.length = 0
    }
    return (this.#tree = { view, root: view.rootOf('key'), ...file.extent(), path: [] })
  }
}

/** The first node stands for all keys below the second, as in a branch. */
function lastNodeUpTo(page: Buffer, key: Uint8Array): number {
  let low = 0
  for (let high = (uint16(page, OFFSETS_END_AT) >> 1) - 1; low < high;) {
    const middle = (low + high + 1) >> 1
    const node = nodeAt(page, 0, middle)
    if (compareBytes(page, node + NODE_HEADER_BYTES, uint16(page, node + 6), key, 0, key.length) <= 0)
      low = middle
    else high = middle - 1
  }
  return nodeAt(page, 0, low)
}
