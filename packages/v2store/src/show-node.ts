/** Converts tree nodes to their client representation, which adds the full path and the remaining TTL. */
import { childPath, isHiddenName } from './path.ts'
import type { TreeNode } from './tree.ts'
import type { V2Listing, V2Node } from './v2-event.ts'

const NS_PER_SECOND = 1_000_000_000n
const SPAN_MAX_NS = 2n ** 63n - 1n

function clamp(value: bigint, max: bigint): bigint {
  return value > max ? max : value < -max ? -max : value
}

/** Converts a node without its children. */
export function showNode(key: string, node: TreeNode, nowNs: bigint): V2Node {
  const { modifiedIndex, createdIndex, value, expirationNs, children } = node
  if (expirationNs === undefined) {
    // Every write converts two nodes, and literals are several times faster than a spread.
    return children === undefined
      ? { key, value, modifiedIndex, createdIndex }
      : { key, dir: true, modifiedIndex, createdIndex }
  }
  // Go durations saturate at the limits of an int64, so etcd's TTLs do too.
  const leftNs = clamp(expirationNs - nowNs, SPAN_MAX_NS)
  // Round a remaining TTL up, and an elapsed one toward zero.
  const ttl = Number(leftNs > 0n ? (leftNs + NS_PER_SECOND - 1n) / NS_PER_SECOND : leftNs / NS_PER_SECOND)
  const kind = children === undefined ? { value } : { dir: true as const }
  return { key, ...kind, expirationNs, ttl, modifiedIndex, createdIndex }
}

export interface ListOptions {
  readonly recursive: boolean
  /** Sorts each level in byte order of the names; otherwise the oldest child comes first. */
  readonly sorted: boolean
  readonly nowNs: bigint
}

/**
 * Converts a node with its children, or with all descendants if `recursive`. Children are converted lazily, so the
 * tree must be frozen if it can change before they are consumed.
 */
export function listNode(key: string, node: TreeNode, options: ListOptions): V2Listing {
  const shown = showNode(key, node, options.nowNs)
  return node.children === undefined ? shown : { ...shown, nodes: listChildren(key, node.children, options) }
}

function* listChildren(
  key: string,
  children: NonNullable<TreeNode['children']>,
  options: ListOptions,
): Generator<V2Listing> {
  for (const [name, node] of options.sorted ? children.byName() : children.byAge()) {
    if (isHiddenName(name)) continue
    const path = childPath(key, name)
    yield options.recursive ? listNode(path, node, options) : showNode(path, node, options.nowNs)
  }
}

/** Like `listNode`, but eager. Iterative, because trees can be deep. */
export function showTree(key: string, node: TreeNode, options: ListOptions): V2Node {
  type Growing = Omit<V2Listing, 'nodes'> & { nodes?: Iterable<V2Listing> }
  const root: Growing = listNode(key, node, options)
  const open = [root]
  for (let top = open.pop(); top !== undefined; top = open.pop()) {
    if (top.nodes === undefined) continue
    const nodes = [...top.nodes]
    top.nodes = nodes
    for (const child of nodes) if (child.nodes !== undefined) open.push(child)
  }
  return root as V2Node
}
