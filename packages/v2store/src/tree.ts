import { Children } from './children.ts'

/** A file or directory. It never changes, except for the children of a directory; those of a frozen tree never do, see `Tree`. */
export interface TreeNode {
  /** Of the tree that may change its children. */
  readonly generation: number
  readonly createdIndex: number
  readonly modifiedIndex: number
  /** Its place among its siblings by age: the index that added it, or a number below 0 if that was a snapshot. */
  readonly position: number
  /** Empty in a directory. */
  readonly value: string
  /** When its life ends, in nanoseconds since the epoch; undefined: never. */
  readonly expirationNs: bigint | undefined
  /** Undefined in a file. */
  readonly children: Children<TreeNode> | undefined
}

/** A node that a tree of another kind describes, as `Tree.add` takes it. */
export type NewNode = Pick<TreeNode, 'value' | 'expirationNs'> & { readonly isDirectory: boolean }

/**
 * A tree that can be frozen at no cost. After that, a change first copies the node and the directories above it, which share
 * what stays as it is. So the frozen root always shows the old state.
 */
export class Tree {
  #root: TreeNode
  #generation = 0

  constructor(root: TreeNode = newDirectory(0, 0)) {
    this.#root = root
  }

  get root(): TreeNode {
    return this.#root
  }

  /** @returns the root, below which nothing will ever change */
  freeze(): TreeNode {
    this.#generation++
    return this.#root
  }

  /** Puts a changed copy in the place of the node at `names`, which must be there and not be the root. */
  change(
    names: readonly string[],
    changes: Partial<Omit<TreeNode, 'generation' | 'position' | 'children'>>,
  ): TreeNode {
    const children = this.#writable(names.slice(0, -1))
    const name = names.at(-1) as string
    const changed = { ...this.#owned(children.get(name) as TreeNode), ...changes }
    children.set(name, changed)
    return changed
  }

  /** Puts a new node at `names`, in place of the one that may be there; missing directories above it get the same index. */
  add(names: readonly string[], { isDirectory, value, expirationNs }: NewNode, index: number): TreeNode {
    const added: TreeNode = {
      generation: this.#generation,
      createdIndex: index,
      modifiedIndex: index,
      position: index,
      value: isDirectory ? '' : value,
      expirationNs,
      children: isDirectory ? new Children() : undefined,
    }
    this.#writable(names.slice(0, -1), index).set(names.at(-1) as string, added)
    return added
  }

  remove(names: readonly string[]): void {
    this.#writable(names.slice(0, -1)).delete(names.at(-1) as string)
  }

  /** The children of the directory at `names`, which may be changed. Missing directories are made, with `index`. */
  #writable(names: readonly string[], index = 0): Children<TreeNode> {
    this.#root = this.#owned(this.#root)
    let children = this.#root.children as Children<TreeNode>
    for (const name of names) {
      const child = children.get(name)
      const own = child === undefined ? newDirectory(index, this.#generation) : this.#owned(child)
      if (own !== child) children.set(name, own)
      children = own.children as Children<TreeNode>
    }
    return children
  }

  #owned(node: TreeNode): TreeNode {
    if (node.generation === this.#generation) return node
    const children = node.children?.copy()
    return { ...node, generation: this.#generation, children }
  }
}

export function newDirectory(index: number, generation: number): TreeNode {
  return {
    generation,
    createdIndex: index,
    modifiedIndex: index,
    position: index,
    value: '',
    expirationNs: undefined,
    children: new Children(),
  }
}
