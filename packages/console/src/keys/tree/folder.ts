import { bytesOf, compareBytes } from '@etcd-ts/api'
import type { Child, Children } from '@etcd-ts/client/key-tools'
import { compareKeys } from '../../access/key-order.ts'

/** Watch events can add this many children beyond the loaded ones. The rest is left to pagination. */
const ADDED_MAX = 1000

/** The loaded children of a folder. Invariant: they are sorted, and they are all the children before `next`. */
export class Folder {
  readonly children: Child[] = []
  #childrenMax = ADDED_MAX
  /** The key at which the next page starts, or undefined if all children are loaded. */
  next: Uint8Array | undefined

  constructor(next: Uint8Array) {
    this.next = next
  }

  /** Appends the page that was read from `next`. */
  append({ children, next }: Children): void {
    this.next = next
    this.#childrenMax = Infinity
    for (const child of children) this.add(child)
    this.#childrenMax = this.children.length + ADDED_MAX
  }

  /** Inserts a child in order. @returns false if it is present already, or its page has not been loaded */
  add(child: Child): boolean {
    if (this.next !== undefined && compareBytes(bytesOf(child.path), this.next) >= 0) return false
    const at = this.#placeOf(child.path)
    if (this.children[at]?.path === child.path) return false
    this.children.splice(at, 0, child)
    if (this.children.length > this.#childrenMax) this.next = bytesOf(this.children.pop()!.path)
    return true
  }

  remove(path: string): boolean {
    const at = this.#placeOf(path)
    if (this.children[at]?.path !== path) return false
    this.children.splice(at, 1)
    return true
  }

  /** The index of the first child that does not sort before `path`. */
  #placeOf(path: string): number {
    let low = 0
    let high = this.children.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if (compareKeys(this.children[middle]!.path, path) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}
