import { SortedMap } from '@etcd-ts/platform'
import { compareUtf8, pathsBelow } from './path.ts'

interface Expiration {
  readonly path: string
  readonly atNs: bigint
  /** Index in the heap. */
  position: number
}

/** A min-heap of paths by expiration time, with an index by path for updates and removals. */
export class Expirations {
  readonly #heap: Expiration[] = []
  readonly #byPath = new SortedMap<string, Expiration>(compareUtf8)

  get size(): number {
    return this.#heap.length
  }

  /** The next path to expire. Ties are broken by path, so that all members expire keys in the same order. */
  first(): { readonly path: string; readonly atNs: bigint } | undefined {
    return this.#heap[0]
  }

  /** @param atNs undefined removes the expiration */
  set(path: string, atNs: bigint | undefined): void {
    this.#remove(path)
    if (atNs === undefined) return
    const expiration = { path, atNs, position: this.#heap.length }
    this.#byPath.set(path, expiration)
    this.#heap.push(expiration)
    this.#rise(expiration)
  }

  /** Removes a path and all of its descendants. */
  remove(path: string): void {
    for (const removed of [path, ...pathsBelow(this.#byPath, path)]) this.#remove(removed)
  }

  #remove(path: string): void {
    const expiration = this.#byPath.get(path)
    if (expiration === undefined) return
    this.#byPath.delete(path)
    const last = this.#heap.pop()
    if (last === undefined || last === expiration) return
    this.#put(last, expiration.position)
    this.#rise(last)
    this.#sink(last)
  }

  #rise(expiration: Expiration): void {
    while (expiration.position > 0) {
      const at = expiration.position
      const parent = this.#heap[(at - 1) >> 1] as Expiration
      if (!isBefore(expiration, parent)) return
      this.#put(expiration, parent.position)
      this.#put(parent, at)
    }
  }

  #sink(expiration: Expiration): void {
    for (;;) {
      const at = expiration.position
      const left = this.#heap[2 * at + 1]
      const right = this.#heap[2 * at + 2]
      const child = right !== undefined && left !== undefined && isBefore(right, left) ? right : left
      if (child === undefined || !isBefore(child, expiration)) return
      this.#put(expiration, child.position)
      this.#put(child, at)
    }
  }

  #put(expiration: Expiration, position: number): void {
    this.#heap[position] = expiration
    expiration.position = position
  }
}

function isBefore(a: Expiration, b: Expiration): boolean {
  return a.atNs < b.atNs || (a.atNs === b.atNs && compareUtf8(a.path, b.path) < 0)
}
