/**
 * Finds the newest commit of a data file that has lost one of its two meta pages.
 *
 * The other page does not tell whether it is the newer one. But every commit writes the main table, which is a single leaf,
 * with its transaction id and the digests of all rows. That leaf is all that a reader needs.
 */
import { isCorruptFile } from '../error.ts'
import { DIGESTS_KEY, type Head, PAGE_BYTES, newestHead, survivingHead } from './file.ts'
import {
  KIND_AT,
  Kind,
  META_PAGES,
  NODE_HEADER_BYTES,
  PageFile,
  READ_PAGES_MAX,
  TABLE_BYTES,
  TRANSACTION_AT,
  nodeAt,
  uint16,
  uint64,
} from './pages.ts'

/** Like `newestHead`, but reads the whole file if a meta page is lost. The rows must be verified against the digests. */
export function recoverHead(descriptor: number, path: string): Head {
  try {
    return newestHead(descriptor, path)
  } catch (error) {
    const head = isCorruptFile(error) ? survivingHead(descriptor, path) : undefined
    if (head === undefined) throw error
    const pages = new PageFile(path, { owner: { descriptor }, head })
    const [root, ...others] = laterRoots(pages)
    if (root === undefined) return { ...head, isRecovered: true }
    // A failed attempt at a commit can leave such a page too, and so can a value that imitates one.
    if (others.length > 0 || root.transaction !== head.transaction + 1) throw error
    const mainTable = Buffer.from(head.mainTable)
    mainTable.writeBigUInt64LE(BigInt(root.page), TABLE_BYTES - 8)
    return {
      ...head,
      mainTable,
      lastPage: pages.filePages - 1,
      transaction: root.transaction,
      isRecovered: true,
    }
  }
}

function* laterRoots(pages: PageFile): Generator<{ page: number; transaction: number }> {
  const { memory, view, filePages, head } = pages
  for (let page = META_PAGES; page < filePages; page++) {
    const at = ((page - META_PAGES) % READ_PAGES_MAX) * PAGE_BYTES
    if (at === 0) pages.read(page, Math.min(READ_PAGES_MAX, filePages - page))
    const transaction = uint64(view, at + TRANSACTION_AT)
    if (uint64(view, at) !== page || transaction <= head.transaction) continue
    const keyAt = nodeAt(memory, at, 0) + NODE_HEADER_BYTES
    const key = memory.subarray(keyAt, keyAt + uint16(memory, keyAt - 2))
    if (uint16(memory, at + KIND_AT) === Kind.leaf && key.equals(DIGESTS_KEY)) yield { page, transaction }
  }
}
