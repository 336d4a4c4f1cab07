import { Children } from './children.ts'
import { nodeBytes } from './sizes.ts'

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
    const ancestors = this.#writable(names)
    const changed = { ...this.#owned(ancestors.levels.at(-1)!.get(names.at(-1)!)!), ...changes }
    put(ancestors, names, changed)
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
    put(this.#writable(names, index), names, added)
    return added
  }

  remove(names: readonly string[]): void {
    put(this.#writable(names), names, undefined)
  }

  /** Returns by how many bytes the tree would grow if `node` were put at `names`. It is negative if a larger one is there. */
  growth(names: readonly string[], { isDirectory, value }: Omit<NewNode, 'expirationNs'>): number {
    let bytes = 0
    let pathLength = 0
    let node: TreeNode | undefined = this.#root
    for (let i = 0; i < names.length; i++) {
      pathLength += 1 + names[i]!.length
      node = node?.children?.get(names[i]!)
      if (node === undefined && i < names.length - 1) bytes += nodeBytes(pathLength, '', true)
    }
    if (node?.children !== undefined) return 0 // a directory is never replaced
    return bytes + nodeBytes(pathLength, value, isDirectory) - treeBytes(pathLength, node)
  }

  /** Makes the directories above `names` writable. Missing ones are made, with `index`. */
  #writable(names: readonly string[], index = 0): Ancestors {
    this.#root = this.#owned(this.#root)
    const levels = [this.#root.children!]
    let made = 0
    for (let i = 0; i < names.length - 1; i++) {
      const name = names[i]!
      const child = levels[i]!.get(name)
      const own = child === undefined ? newDirectory(index, this.#generation) : this.#owned(child)
      if (child === undefined) made++
      // The name is a slice that keeps the whole path in memory, and a new directory may outlive the node at that path.
      if (own !== child) levels[i]!.set(child === undefined ? structuredClone(name) : name, own)
      levels.push(own.children!)
    }
    return { levels, made }
  }

  #owned(node: TreeNode): TreeNode {
    if (node.generation === this.#generation) return node
    const children = node.children?.copy()
    return { ...node, generation: this.#generation, children }
  }
}

/** The directories above a node. */
interface Ancestors {
  /** The children of each, from the root on. */
  readonly levels: readonly Children<TreeNode>[]
  /** How many of the last ones are new, and not counted in the sizes of those above them yet. */
  readonly made: number
}

/** Puts `node` at `names`, or with undefined removes what is there, and corrects the sizes above it. */
function put({ levels, made }: Ancestors, names: readonly string[], node: TreeNode | undefined): void {
  const siblings = levels.at(-1)!
  const name = names.at(-1)!
  const before = node === undefined ? siblings.delete(name) : siblings.set(name, node)
  let pathLength = names.length
  for (const { length } of names) pathLength += length
  let growth = treeBytes(pathLength, node) - treeBytes(pathLength, before)
  for (let i = levels.length - 1; i >= 0; i--) {
    levels[i]!.bytes += growth
    pathLength -= 1 + names[i]!.length
    if (i >= levels.length - made) growth += nodeBytes(pathLength, '', true)
  }
}

/** Returns the estimated size of a node and of everything below it. */
export function treeBytes(pathLength: number, node: TreeNode | undefined): number {
  if (node === undefined) return 0
  return nodeBytes(pathLength, node.value, node.children !== undefined) + (node.children?.bytes ?? 0)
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
