import { SortedMap } from '@etcd-ts/platform'
import { compareUtf8 } from './path.ts'

interface Child {
  /** Insertion order: unique among siblings, and highest for the newest. */
  readonly position: number
}

/** A directory's children, indexed by name and by insertion order. Copies are copy-on-write. */
export class Children<Node extends Child> {
  #byName = new SortedMap<string, Node>(compareUtf8)
  #byAge = new SortedMap<number, string>((a, b) => a - b)
  /** Estimated size of all descendants. The caller must update it on every change. */
  bytes = 0
  /** The part of `bytes` that values take only in a snapshot. */
  escapeBytes = 0

  get size(): number {
    return this.#byName.size
  }

  copy(): Children<Node> {
    const copy = new Children<Node>()
    copy.#byName = this.#byName.copy()
    copy.#byAge = this.#byAge.copy()
    copy.bytes = this.bytes
    copy.escapeBytes = this.escapeBytes
    return copy
  }

  get(name: string): Node | undefined {
    return this.#byName.get(name)
  }

  /** @returns the replaced child */
  set(name: string, node: Node): Node | undefined {
    const before = this.#byName.set(name, node)
    if (before?.position === node.position) return before
    if (before !== undefined) this.#byAge.delete(before.position)
    this.#byAge.set(node.position, name)
    return before
  }

  /** @returns the removed child */
  delete(name: string): Node | undefined {
    const node = this.#byName.delete(name)
    if (node !== undefined) this.#byAge.delete(node.position)
    return node
  }

  /** In UTF-8 byte order. */
  byName(): Generator<readonly [name: string, node: Node]> {
    return this.#byName.entries()
  }

  /** Oldest first. */
  *byAge(): Generator<readonly [name: string, node: Node]> {
    for (const [, name] of this.#byAge.entries()) yield [name, this.#byName.get(name)!]
  }
}
