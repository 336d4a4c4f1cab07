import { SortedMap } from '@etcd-ts/platform'
import { compareUtf8 } from './path.ts'

interface Child {
  /** Its place by age: no other child of the directory has the same, and the youngest has the greatest. */
  readonly position: number
}

/** The children of a directory, by name and by age. A copy takes microseconds, however many they are. */
export class Children<Node extends Child> {
  #byName = new SortedMap<string, Node>(compareUtf8)
  #byAge = new SortedMap<number, string>((a, b) => a - b)
  /** The estimated size of the children and of everything below them. Whoever changes them keeps it up to date. */
  bytes = 0

  get size(): number {
    return this.#byName.size
  }

  copy(): Children<Node> {
    const copy = new Children<Node>()
    copy.#byName = this.#byName.copy()
    copy.#byAge = this.#byAge.copy()
    copy.bytes = this.bytes
    return copy
  }

  get(name: string): Node | undefined {
    return this.#byName.get(name)
  }

  /** @returns the child that had the name */
  set(name: string, node: Node): Node | undefined {
    const before = this.#byName.set(name, node)
    if (before?.position === node.position) return before
    if (before !== undefined) this.#byAge.delete(before.position)
    this.#byAge.set(node.position, name)
    return before
  }

  /** @returns the child that had the name */
  delete(name: string): Node | undefined {
    const node = this.#byName.delete(name)
    if (node !== undefined) this.#byAge.delete(node.position)
    return node
  }

  /** In the order of the names' bytes. */
  byName(): Generator<readonly [name: string, node: Node]> {
    return this.#byName.entries()
  }

  /** The oldest first. */
  *byAge(): Generator<readonly [name: string, node: Node]> {
    for (const [, name] of this.#byAge.entries()) yield [name, this.#byName.get(name)!]
  }
}
