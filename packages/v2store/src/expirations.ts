import { SortedMap } from '@etcd-ts/platform'
import { compareUtf8, pathsBelow } from './path.ts'

interface Expiration {
  readonly path: string
  readonly atNs: bigint
}

/** Paths in the order of their expiration times, with an index by path for updates and removals. */
export class Expirations {
  readonly #byTime = new SortedMap<Expiration, undefined>(compareExpirations)
  readonly #byPath = new SortedMap<string, Expiration>(compareUtf8)

  get size(): number {
    return this.#byTime.size
  }

  /** The next path to expire. */
  first(): Expiration | undefined {
    return this.#byTime.firstKey
  }

  /** @param atNs undefined removes the expiration */
  set(path: string, atNs: bigint | undefined): void {
    this.#remove(path)
    if (atNs === undefined) return
    const expiration = { path, atNs }
    this.#byPath.set(path, expiration)
    this.#byTime.set(expiration, undefined)
  }

  /** Removes a path and all of its descendants. */
  remove(path: string): void {
    for (const removed of [path, ...pathsBelow(this.#byPath, path)]) this.#remove(removed)
  }

  #remove(path: string): void {
    const expiration = this.#byPath.delete(path)
    if (expiration !== undefined) this.#byTime.delete(expiration)
  }
}

/** Ties are broken by path, so that all members expire keys in the same order. */
function compareExpirations(a: Expiration, b: Expiration): number {
  if (a.atNs === b.atNs) return compareUtf8(a.path, b.path)
  return a.atNs < b.atNs ? -1 : 1
}
