import { bytesOf } from '@etcd-ts/api'
import type { SortedMap } from '@etcd-ts/platform'

/** Splits a path into segments, resolving `.`, `..` and empty ones. The root has none. */
export function namesOf(path: string): string[] {
  const names: string[] = []
  for (const name of path.split('/')) {
    if (name === '..') names.pop()
    else if (name !== '' && name !== '.') names.push(name)
  }
  return names
}

export function pathOf(names: readonly string[], count = names.length): string {
  return `/${names.slice(0, count).join('/')}`
}

export function childPath(path: string, name: string): string {
  return path === '/' ? `/${name}` : `${path}/${name}`
}

/** Hidden nodes are omitted from listings, and do not notify watchers of their ancestors. */
export function isHiddenName(name: string): boolean {
  return name.startsWith('_')
}

/** Whether `key` has a hidden segment below `watchedPath`. */
export function isHiddenBelow(watchedPath: string, key: string): boolean {
  return key.indexOf('/_', watchedPath === '/' ? 0 : watchedPath.length) !== -1
}

/** The descendants of `path` that are in `paths`, sorted. */
export function pathsBelow(paths: SortedMap<string, unknown>, path: string): string[] {
  const found: string[] = []
  for (const [other] of paths.entries(`${path}/`)) {
    if (!other.startsWith(`${path}/`)) break
    found.push(other)
  }
  return found
}

export function compareUtf8(a: string, b: string): number {
  // Most paths are sliced strings, which V8 compares much more slowly than this loop does.
  const length = Math.min(a.length, b.length)
  for (let i = 0; i < length; i++) {
    const x = a.charCodeAt(i)
    const y = b.charCodeAt(i)
    if (x === y) continue
    if (!isSurrogate(x) && !isSurrogate(y)) return x - y
    // The next four bytes decide, and either string may be long. The unit before may be the first half of a pair.
    const from = Math.max(0, i - 1)
    return Buffer.compare(bytesOf(a.slice(from, i + 5)), bytesOf(b.slice(from, i + 5)))
  }
  return a.length - b.length
}

/** A surrogate encodes a supplementary character or an invalid byte. Neither sorts by its code unit. */
export function isSurrogate(unit: number): boolean {
  return unit >= 0xd800 && unit <= 0xdfff
}
