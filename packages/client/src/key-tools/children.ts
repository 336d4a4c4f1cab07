/** Presents the flat v3 keyspace as a tree, with `/` as the separator. */
import { bytesOf } from '@etcd-ts/api'
import { type Keys, prefix } from '../etcd/keys.ts'

/** A key or a folder. A folder is a prefix that ends with a slash. */
export interface Child {
  readonly path: string
  readonly isFolder: boolean
}

export interface Children {
  readonly children: readonly Child[]
  /** The key at which the next page starts, or undefined after the last page. */
  readonly next: Uint8Array | undefined
}

/** One page of a folder's children. */
export interface FolderPart {
  /** Defaults to the start of the folder. */
  readonly from?: Uint8Array | undefined
  readonly limit: number
}

/** Reads the first `limit` keys of a range, in order. */
export type KeyReader = (keys: Keys, limit: number) => Promise<readonly string[]>

/** The smallest request size: enough to find the next siblings without reading a whole subfolder. */
const KEYS_MIN = 8
const KEYS_MAX = 256
/** Each large subfolder costs one request, so a page is cut short after this many. */
const READS_MAX = 8

/**
 * Reads one page of a folder's children. It skips over each subfolder after its first few keys, so the cost depends
 * on the page size and not on the number of keys.
 *
 * @param folder the key prefix: a folder path, a search text, or empty for the whole keyspace
 */
export async function readChildren(
  read: KeyReader,
  folder: string,
  { from, limit }: FolderPart,
): Promise<Children> {
  const { from: start, to } = prefix(folder)
  const children: Child[] = []
  let next: Uint8Array = from ?? start
  let keysMax = Math.min(limit, KEYS_MAX)
  for (let reads = 0; reads < READS_MAX; reads++) {
    const keys = await read({ from: next, to }, keysMax)
    const before = children.length
    for (const key of keys) {
      const last = children.at(-1)
      if (last?.isFolder === true && key.startsWith(last.path)) continue
      if (children.length === limit) return { children, next: bytesOf(key) }
      children.push(childOf(folder, key))
    }
    const last = children.at(-1)
    if (keys.length < keysMax || last === undefined) return { children, next: undefined }
    const end = last.isFolder ? prefix(last.path).to : bytesOf(`${last.path}\0`)
    if (end === undefined) return { children, next: undefined }
    next = end
    keysMax = Math.min(Math.max(KEYS_MIN, 2 * (children.length - before)), KEYS_MAX)
  }
  return { children, next }
}

export function childOf(folder: string, key: string): Child {
  // A leading slash does not form a folder of its own: `/a/b` is in the top-level folder `/a/`, not in `/`.
  const isWhole = folder === '' || folder.endsWith('/')
  const start = isWhole && key[folder.length] === '/' ? folder.length + 1 : folder.length
  const slash = key.indexOf('/', start)
  return slash < 0 ? { path: key, isFolder: false } : { path: key.slice(0, slash + 1), isFolder: true }
}
