/**
 * Finds the newest commit of a data file in which one of the two meta pages is lost or wrong. They have no checksum.
 *
 * The other page does not tell whether it is the newer one. But every commit writes the main table, which is a single leaf,
 * with its transaction id and the digests of all rows. That leaf is all that a reader needs.
 */
import { isDeepStrictEqual } from 'node:util'
import { corruptFile, isCorruptFile } from '../error.ts'
import { BUILT_TRANSACTION, DIGESTS_KEY, type Head, PAGE_BYTES, newestHead, survivingHeads } from './file.ts'
import {
  KIND_AT,
  Kind,
  META_PAGES,
  NODE_HEADER_BYTES,
  OFFSETS_END_AT,
  PageFile,
  READ_PAGES_MAX,
  TRANSACTION_AT,
  nodeAt,
  uint16,
  uint64,
} from './pages.ts'

/** Offsets in the record of a table. */
const FLAGS_AT = 4
const DEPTH_AT = 6
const ROWS_AT = 32
const ROOT_AT = 40

/** Like `newestHead`, but also throws if the meta pages would lead LMDB to an earlier commit. */
export function intactHead(descriptor: number, path: string): Head {
  const head = confirmedHead(descriptor, path)
  if (head.isRecovered) throw corruptFile(path, 'its meta pages are inconsistent')
  return head
}

/** Like `newestHead`, but may read the whole file if a meta page is corrupt. The rows must be verified against the digests. */
export function recoverHead(descriptor: number, path: string): Head {
  try {
    return confirmedHead(descriptor, path)
  } catch (error) {
    const head = isCorruptFile(error) ? findHead(descriptor, path) : undefined
    if (head === undefined) throw error
    return head
  }
}

/** Returns `newestHead`, unless the other pages prove it wrong. */
function confirmedHead(descriptor: number, path: string): Head {
  const stated = stableHead(descriptor, path)
  const found = findHead(descriptor, path) ?? stated
  if (found.transaction === stated.transaction && Buffer.compare(found.mainTable, stated.mainTable) === 0)
    return stated
  // They prove nothing if another process has committed meanwhile.
  const latest = stableHead(descriptor, path)
  return latest.transaction === stated.transaction ? found : latest
}

/** A read beside another process's commit can return parts of the old meta page and of the new one, so two must agree. */
function stableHead(descriptor: number, path: string): Head {
  for (let head = newestHead(descriptor, path); ;) {
    const again = newestHead(descriptor, path)
    if (isDeepStrictEqual(again, head)) return head
    head = again
  }
}

function findHead(descriptor: number, path: string): Head | undefined {
  const heads = survivingHeads(descriptor, path)
  if (heads[0] === undefined) return undefined
  const pages = new PageFile(path, { owner: { descriptor }, head: heads[0] })
  const [newer, older] = credibleHeads(pages, heads)
  if (newer === undefined) return undefined
  const head = { ...newer, isRecovered: true } as const
  if (older !== undefined) {
    if (readRoot(pages, head.mainTable) === head.transaction && isMainTable(pages, 0))
      return withRoot(pages, head, rootOf(head.mainTable))
    // A file without digests has nothing to search for.
    if (readRoot(pages, older.mainTable) === undefined || !isMainTable(pages, 0)) return undefined
  }
  const transaction = head.transaction + (older === undefined ? 1 : 0)
  const roots = [...rootsSince(pages, transaction)]
  if (roots.length === 0) return older === undefined ? head : undefined
  // The commit after that was cut off, or it would have replaced the older meta page.
  const [root, ...others] = roots.filter((each) => each.transaction !== transaction + 1)
  // A failed attempt at a commit can leave such a page too, and so can a value that imitates one.
  if (others.length > 0 || root?.transaction !== transaction) return undefined
  return withRoot(pages, { ...head, transaction }, root.page)
}

/** The newest first. Two meta pages are at most one commit apart. Otherwise one is wrong, and counts as lost. */
function credibleHeads(pages: PageFile, stated: readonly Head[]): Head[] {
  const heads = stated.map((each) => renumbered(pages, each)).sort((a, b) => b.transaction - a.transaction)
  if (heads[0]!.transaction <= heads.at(-1)!.transaction + 1) return heads
  return heads.filter((each) => readRoot(pages, each.mainTable) === each.transaction).slice(0, 1)
}

/** Derives the record of the main table from its only page. */
function withRoot(pages: PageFile, head: Head, page: number): Head {
  const mainTable = Buffer.from(head.mainTable)
  mainTable.writeUInt8(0, FLAGS_AT)
  mainTable.writeUInt16LE(1, DEPTH_AT)
  mainTable.writeBigUInt64LE(BigInt(uint16(pages.read(page, 1), OFFSETS_END_AT) >> 1), ROWS_AT)
  mainTable.writeBigUInt64LE(BigInt(page), ROOT_AT)
  return { ...head, mainTable, lastPage: pages.filePages - 1 }
}

/**
 * Every commit writes both roots, so together they outvote the transaction id in the meta page. Only a file that has just been
 * built lacks the root of the free list.
 */
function renumbered(pages: PageFile, head: Head): Head {
  const transaction = readRoot(pages, head.freeTable) ?? BUILT_TRANSACTION
  return transaction === readRoot(pages, head.mainTable) ? { ...head, transaction } : head
}

function rootOf(table: Uint8Array): number {
  return uint64(new DataView(table.buffer, table.byteOffset), ROOT_AT)
}

/** Reads the root of a table to the start of the memory. @returns the transaction that wrote it, if it is a page */
function readRoot(pages: PageFile, table: Uint8Array): number | undefined {
  const page = rootOf(table)
  if (page < META_PAGES || page >= pages.filePages) return undefined
  try {
    pages.read(page, 1)
  } catch (error) {
    if (isCorruptFile(error)) return undefined
    throw error
  }
  return uint64(pages.view, 0) === page ? uint64(pages.view, TRANSACTION_AT) : undefined
}

/** Whether the page at `memory[at]` is a main table with digests. */
function isMainTable({ memory }: PageFile, at: number): boolean {
  const keyAt = nodeAt(memory, at, 0) + NODE_HEADER_BYTES
  const key = memory.subarray(keyAt, keyAt + uint16(memory, keyAt - 2))
  const flags = uint16(memory, keyAt - 4)
  return uint16(memory, at + KIND_AT) === Kind.leaf && flags === 0 && key.equals(DIGESTS_KEY)
}

function* rootsSince(pages: PageFile, first: number): Generator<{ page: number; transaction: number }> {
  const { view, filePages } = pages
  for (let page = META_PAGES; page < filePages; page++) {
    const at = ((page - META_PAGES) % READ_PAGES_MAX) * PAGE_BYTES
    if (at === 0) pages.read(page, Math.min(READ_PAGES_MAX, filePages - page))
    const transaction = uint64(view, at + TRANSACTION_AT)
    if (uint64(view, at) === page && transaction >= first && isMainTable(pages, at))
      yield { page, transaction }
  }
}
