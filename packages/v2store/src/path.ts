import { bytesOf } from '@etcd-ts/api'
import type { SortedMap } from '@etcd-ts/platform'

/** The names on the way from the root to `path`, with `.`, `..` and empty ones resolved; none for the root. */
export function namesOf(path: string): string[] {
  const names: string[] = []
  for (const name of path.split('/')) {
    if (name === '..') names.pop()
    else if (name !== '' && name !== '.') names.push(name)
  }
  return names
}

/** The path to the first `count` of `names`. */
export function pathOf(names: readonly string[], count = names.length): string {
  return `/${names.slice(0, count).join('/')}`
}

/** The path of the child `name` of the directory at `path`. */
export function childPath(path: string, name: string): string {
  return path === '/' ? `/${name}` : `${path}/${name}`
}

/** Names that begin so are not listed, nor do they wake watchers from above. */
export function isHiddenName(name: string): boolean {
  return name.startsWith('_')
}

/** Whether a hidden name lies between the watched path and the key below it. */
export function isHiddenBelow(watchedPath: string, key: string): boolean {
  return key.indexOf('/_', watchedPath === '/' ? 0 : watchedPath.length) !== -1
}

/** The paths below `path`, in their order. */
export function pathsBelow(paths: SortedMap<string, unknown>, path: string): string[] {
  const found: string[] = []
  for (const [other] of paths.entries(`${path}/`)) {
    if (!other.startsWith(`${path}/`)) break
    found.push(other)
  }
  return found
}

/** The order of two texts by their bytes. */
export function compareUtf8(a: string, b: string): number {
  // Most paths are slices of longer texts, which the runtime compares far more slowly than this loop.
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i)
    const y = b.charCodeAt(i)
    if (x === y) continue
    return isSurrogate(x) || isSurrogate(y) ? Buffer.compare(bytesOf(a), bytesOf(b)) : x - y
  }
  return a.length - b.length
}

/** Surrogates stand for characters after all others, or for single bytes. */
function isSurrogate(unit: number): boolean {
  return unit >= 0xd800 && unit <= 0xdfff
}
