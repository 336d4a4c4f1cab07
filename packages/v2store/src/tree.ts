import { Children } from './children.ts'
import { nodeBytes } from './sizes.ts'

/** A file or directory. Immutable, except for the children of a directory in the current generation; see `Tree`. */
export interface TreeNode {
  /** The tree generation that owns this node. Only that generation may modify `children` in place. */
  readonly generation: number
  readonly createdIndex: number
  readonly modifiedIndex: number
  /** Insertion order among siblings: the index that added the node, or a negative number if it came from a snapshot. */
  readonly position: number
  /** Empty for a directory. */
  readonly value: string
  /** Expiration time in nanoseconds since the epoch; undefined if the node has no TTL. */
  readonly expirationNs: bigint | undefined
  /** Undefined for a file. */
  readonly children: Children<TreeNode> | undefined
}

export type NewNode = Pick<TreeNode, 'value' | 'expirationNs'> & { readonly isDirectory: boolean }

/**
 * A copy-on-write tree. `freeze` is O(1): it starts a new generation, and later writes copy each older node on their
 * path before modifying it. A frozen root therefore always shows the state at the time of the freeze.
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

  /** @returns a root whose subtree will never change */
  freeze(): TreeNode {
    this.#generation++
    return this.#root
  }

  /** Replaces the node at `names` with an updated copy. The node must exist and must not be the root. */
  change(
    names: readonly string[],
    changes: Partial<Omit<TreeNode, 'generation' | 'position' | 'children'>>,
  ): TreeNode {
    const ancestors = this.#writable(names)
    const changed = { ...this.#owned(ancestors.levels.at(-1)!.get(names.at(-1)!)!), ...changes }
    put(ancestors, names, changed)
    return changed
  }

  /** Creates or replaces the node at `names`. Missing parent directories are created with the same index. */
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

  /** The change in size, in bytes, if `node` were stored at `names`. Negative if it would replace a larger file. */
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

  /** Makes the ancestors of `names` writable, and creates missing ones with `index`. */
  #writable(names: readonly string[], index = 0): Ancestors {
    this.#root = this.#owned(this.#root)
    const levels = [this.#root.children!]
    let made = 0
    for (let i = 0; i < names.length - 1; i++) {
      const name = names[i]!
      const child = levels[i]!.get(name)
      const own = child === undefined ? newDirectory(index, this.#generation) : this.#owned(child)
      if (child === undefined) made++
      // Clone the name: as a slice it retains the whole path string, and a new directory may outlive the node at that
      // path.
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

interface Ancestors {
  /** The children of each ancestor, root first. */
  readonly levels: readonly Children<TreeNode>[]
  /** How many of the deepest ancestors were just created. Their sizes are not yet included in their parents' totals. */
  readonly made: number
}

/** Stores `node` at `names`, or removes the entry if `node` is undefined, and updates the sizes of all ancestors. */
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
