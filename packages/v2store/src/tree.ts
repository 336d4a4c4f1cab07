import { Children } from './children.ts'
import { entryBytes, escapeBytes, heapBytes, segmentBytes } from './sizes.ts'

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
  /** `escapeBytes(value)`, which takes a pass over the value. */
  readonly escapeBytes: number
  /** Expiration time in nanoseconds since the epoch; undefined if the node has no TTL. */
  readonly expirationNs: bigint | undefined
  /** Undefined for a file. */
  readonly children: Children<TreeNode> | undefined
}

/** A change in the store's properties of the same names. */
export interface V2Growth {
  readonly sizeBytes: number
  readonly heapBytes: number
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
    changes: Partial<Omit<TreeNode, 'generation' | 'position' | 'escapeBytes' | 'children'>>,
  ): TreeNode {
    const ancestors = this.#writable(names)
    const changed = { ...this.#owned(ancestors.levels.at(-1)!.get(names.at(-1)!)!), ...changes }
    if (changes.value !== undefined) changed.escapeBytes = escapeBytes(changes.value)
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
      escapeBytes: isDirectory ? 0 : escapeBytes(value),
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
  growth(names: readonly string[], { isDirectory, value }: Omit<NewNode, 'expirationNs'>): V2Growth {
    let escapes = isDirectory ? 0 : escapeBytes(value)
    let bytes = isDirectory ? 0 : heapBytes(value) + escapes
    let parentBytes = 0
    let node: TreeNode | undefined = this.#root
    for (let i = 0; i < names.length; i++) {
      const name = names[i]!
      const isLast = i === names.length - 1
      node = node?.children?.get(name)
      if (node === undefined) bytes += entryBytes(parentBytes, name, isDirectory || !isLast)
      // A directory is never replaced. The value counts even so, because a pending write may remove the directory.
      else if (isLast && node.children === undefined) {
        bytes += entryBytes(parentBytes, name, isDirectory) - treeBytes(parentBytes, name, node)
        escapes -= node.escapeBytes
      }
      parentBytes += segmentBytes(name)
    }
    return { sizeBytes: bytes, heapBytes: bytes - escapes }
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
  let parentBytes = 0
  for (let i = 0; i < names.length - 1; i++) parentBytes += segmentBytes(names[i]!)
  let growth = treeBytes(parentBytes, name, node) - treeBytes(parentBytes, name, before)
  const escapes = treeEscapeBytes(node) - treeEscapeBytes(before)
  for (let i = levels.length - 1; i >= 0; i--) {
    levels[i]!.bytes += growth
    levels[i]!.escapeBytes += escapes
    if (i < levels.length - made) continue
    parentBytes -= segmentBytes(names[i - 1]!)
    growth += entryBytes(parentBytes, names[i - 1]!, true)
  }
}

/** The size of a node with its descendants. @param parentBytes the size of the parent's path */
export function treeBytes(parentBytes: number, name: string, node: TreeNode | undefined): number {
  if (node === undefined) return 0
  return (
    entryBytes(parentBytes, name, node.children !== undefined) +
    (node.children?.bytes ?? heapBytes(node.value) + node.escapeBytes)
  )
}

export function treeEscapeBytes(node: TreeNode | undefined): number {
  return (node?.children ?? node)?.escapeBytes ?? 0
}

export function newDirectory(index: number, generation: number): TreeNode {
  return {
    generation,
    createdIndex: index,
    modifiedIndex: index,
    position: index,
    value: '',
    escapeBytes: 0,
    expirationNs: undefined,
    children: new Children(),
  }
}
