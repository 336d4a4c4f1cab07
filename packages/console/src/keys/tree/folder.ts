import { bytesOf, compareBytes } from '@etcd-ts/api'
import { compareKeys } from '../../rights/key-order.ts'
import type { Child, Children } from './children.ts'

/** So many children are added to those that somebody has read; the others are read when somebody gets there. */
const ADDED_MAX = 1000

/** What is known of a folder's children: the first ones, in order. */
export class Folder {
  readonly children: Child[] = []
  #childrenMax = ADDED_MAX
  /** Where the rest begins; undefined: all children are known. */
  next: Uint8Array | undefined

  constructor(next: Uint8Array) {
    this.next = next
  }

  /** Adds what was read from `next` on. */
  append({ children, next }: Children): void {
    this.next = next
    this.#childrenMax = Infinity
    for (const child of children) this.add(child)
    this.#childrenMax = this.children.length + ADDED_MAX
  }

  /**
   * Adds a child where it belongs, unless it is there, or lies in the part that nobody has read.
   *
   * @returns whether it did
   */
  add(child: Child): boolean {
    if (this.next !== undefined && compareBytes(bytesOf(child.path), this.next) >= 0) return false
    const at = this.#placeOf(child.path)
    if (this.children[at]?.path === child.path) return false
    this.children.splice(at, 0, child)
    if (this.children.length > this.#childrenMax) this.next = bytesOf(this.children.pop()!.path)
    return true
  }

  /** @returns whether there was such a child */
  remove(path: string): boolean {
    const at = this.#placeOf(path)
    if (this.children[at]?.path !== path) return false
    this.children.splice(at, 1)
    return true
  }

  /** Of the first child that is not below `path`. */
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
