/** Navigates the B-tree of a table in a data file. `lmdb/pages.ts` describes the pages. */
import {
  NODE_HEADER_BYTES,
  type PageFile,
  type PagedTable,
  READ_PAGES_MAX,
  type Subtree,
  nodeAt,
  uint16,
} from './pages.ts'

/** A verified copy of a branch page. */
export class Branch {
  readonly #table: PagedTable
  readonly #subtree: Subtree
  readonly #bytes: Uint8Array
  /** The page of each child. */
  readonly children: number[] = []

  /** @throws BackendError `corruptFile` */
  constructor(pages: PageFile, table: PagedTable, subtree: Subtree) {
    const { page, low, high } = subtree
    const count = pages.readBranch(page)
    const bytes = new Uint8Array(pages.memory.subarray(0, pages.pageSize))
    this.#table = table
    this.#subtree = subtree
    this.#bytes = bytes
    // The first key of a branch is not used: that child covers everything below the second key.
    let ascends = count === 1 || low === undefined || this.#compare(1, low) > 0
    ascends &&= count === 1 || high === undefined || this.#compare(count - 1, high) < 0
    for (let i = 2; i < count && ascends; i++) {
      const before = nodeAt(bytes, 0, i - 1)
      ascends = this.#compare(i, bytes, before + NODE_HEADER_BYTES, uint16(bytes, before + 6)) > 0
    }
    if (!ascends) throw pages.corruptPage(page, 'has keys that do not ascend')
    for (let i = 0; i < count; i++) {
      const node = nodeAt(bytes, 0, i)
      const child = pages.view.getUint32(node, true) + uint16(bytes, node + 4) * 2 ** 32
      pages.reach(child, 1)
      this.children.push(child)
    }
  }

  get page(): number {
    return this.#subtree.page
  }

  child(i: number): Subtree {
    const low = i === 0 ? this.#subtree.low : this.#key(i)
    const high = i + 1 === this.children.length ? this.#subtree.high : this.#key(i + 1)
    return { page: this.children[i]!, low, high }
  }

  /** Returns the position of the child that covers `key`, or with `isBelow` the keys just below it. */
  find(key: Uint8Array, isBelow: boolean): number {
    let low = 0
    for (let high = this.children.length - 1; low < high;) {
      const middle = (low + high + 1) >> 1
      const difference = this.#compare(middle, key)
      if (difference < 0 || (difference === 0 && !isBelow)) low = middle
      else high = middle - 1
    }
    return low
  }

  #compare(i: number, key: Uint8Array, at = 0, length = key.length): number {
    const node = nodeAt(this.#bytes, 0, i)
    const keyLength = uint16(this.#bytes, node + 6)
    return this.#table.compare(this.#bytes, node + NODE_HEADER_BYTES, keyLength, key, at, length)
  }

  #key(i: number): Uint8Array {
    const keyAt = nodeAt(this.#bytes, 0, i) + NODE_HEADER_BYTES
    return this.#bytes.subarray(keyAt, keyAt + uint16(this.#bytes, keyAt - 2))
  }
}

/** A branch on the path from the root to the current leaf, and the position of the child that the path takes. */
interface Level {
  readonly branch: Branch
  at: number
}

/** A cursor over the leaves of a table. It starts before the first. Every method throws BackendError `corruptFile`. */
export class Leaves {
  readonly #pages: PageFile
  readonly #table: PagedTable
  readonly #path: Level[] = []
  /** The pages in `[#unusedPage, #endPage)` have been read ahead, to an offset of `#unusedAt` in the file's memory. */
  #unusedPage = 0
  #endPage = 0
  #unusedAt = 0
  /** Doubles with each read until the cursor jumps, so that a short scan does not pay for a long one. */
  #pagesPerRead = 1
  current: Subtree | undefined

  constructor(pages: PageFile, table: PagedTable) {
    this.#pages = pages
    this.#table = table
  }

  /** Moves to the next leaf. @returns false at the end */
  next(): boolean {
    if (this.current === undefined && this.#path.length === 0) return this.#descend(0, () => 0)
    const depth = this.#path.findLastIndex(({ branch, at }) => at + 1 < branch.children.length)
    if (depth < 0) return false
    this.#path[depth]!.at++
    return this.#descend(depth + 1, () => 0)
  }

  /** Moves to the leaf that covers `key`, or with `isBelow` the keys just below it. @returns false if there is none */
  seek(key: Uint8Array, isBelow = false): boolean {
    if (!this.#descend(0, (branch) => branch.find(key, isBelow))) return false
    const { page } = this.current!
    if (page < this.#unusedPage || page > this.#endPage) this.#pagesPerRead = 1
    return true
  }

  /** Replaces the path from `depth` down. Branches that it already holds are not read again. */
  #descend(depth: number, choose: (branch: Branch) => number): boolean {
    const path = this.#path
    const table = this.#table
    if (table.depth === 0) return false
    if (this.current === undefined) this.#pages.reach(table.root, 1)
    const parent = path[depth - 1]
    let subtree = parent?.branch.child(parent.at) ?? { page: table.root, low: undefined, high: undefined }
    for (; depth < table.depth - 1; depth++) {
      if (path[depth]?.branch.page !== subtree.page) {
        path.length = depth
        this.#endPage = 0
        path.push({ branch: new Branch(this.#pages, table, subtree), at: 0 })
      }
      const level = path[depth]!
      level.at = choose(level.branch)
      subtree = level.branch.child(level.at)
    }
    this.current = subtree
    return true
  }

  /** Returns the pages of the current leaf, and of those that follow it under the same branch. */
  ahead(): number[] {
    const parent = this.#path.at(-1)
    return parent?.branch.children.slice(parent.at) ?? []
  }

  /** Reads the current leaf, and those that follow it in both the table and the file. @returns its offset in memory */
  read(): number {
    const { pageSize } = this.#pages
    const { page } = this.current!
    let at = this.#unusedAt + (page - this.#unusedPage) * pageSize
    if (page < this.#unusedPage || page >= this.#endPage) {
      const parent = this.#path.at(-1)
      let count = 1
      while (count < this.#pagesPerRead && parent?.branch.children[parent.at + count] === page + count)
        count++
      this.#pages.read(page, count)
      this.#endPage = page + count
      this.#pagesPerRead = Math.min(2 * this.#pagesPerRead, READ_PAGES_MAX)
      at = 0
    }
    this.#unusedPage = page + 1
    this.#unusedAt = at + pageSize
    return at
  }
}
