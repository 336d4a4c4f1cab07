/** What a folder holds: keys are a tree over `/`, though etcd knows no folders. */
import { bytesOf } from '@etcd-ts/api'
import { type Keys, prefix } from '@etcd-ts/client/web'
import { endOf } from '../../rights/key-order.ts'

/** A key, or a folder: all keys that begin with its path, which ends with a slash. */
export interface Child {
  readonly path: string
  readonly isFolder: boolean
}

export interface Children {
  readonly children: readonly Child[]
  /** Where the rest begins; undefined: these were the last ones. */
  readonly next: Uint8Array | undefined
}

/** Which children of a folder somebody wants to see. */
export interface FolderPart {
  /** Default: the beginning. */
  readonly from?: Uint8Array | undefined
  readonly limit: number
}

/** The first keys of a range, in order. */
export type KeyReader = (keys: Keys, limit: number) => Promise<readonly string[]>

/** So many keys tell whether a folder is followed by others, without reading the folder. */
const KEYS_MIN = 8
const KEYS_MAX = 256
/** A folder of many large folders takes a call for each. So many are shown before the next ones are read. */
const READS_MAX = 8

/**
 * Reads the children of a folder. Of a folder within it, it reads a few keys and jumps over the rest, so that the time depends on
 * what is shown and not on what is there.
 *
 * @param folder what the keys begin with: a path that ends with a slash, a search, or nothing for all keys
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
    const end = last.isFolder ? prefix(last.path).to : endOf(last.path)
    if (end === undefined) return { children, next: undefined }
    next = end
    keysMax = Math.min(Math.max(KEYS_MIN, 2 * (children.length - before)), KEYS_MAX)
  }
  return { children, next }
}

/** The child of `folder` that `key` is, or lies in. */
export function childOf(folder: string, key: string): Child {
  // A folder is never without a name: `/a` lies in `/a/..`, not in `/`.
  const isWhole = folder === '' || folder.endsWith('/')
  const start = isWhole && key[folder.length] === '/' ? folder.length + 1 : folder.length
  const slash = key.indexOf('/', start)
  return slash < 0 ? { path: key, isFolder: false } : { path: key.slice(0, slash + 1), isFolder: true }
}
