/** Prepares nodes for clients, with their whole path and, if they expire, with the remaining seconds. */
import { childPath, isHiddenName } from './path.ts'
import type { TreeNode } from './tree.ts'
import type { V2Listing, V2Node } from './v2-event.ts'

const NS_PER_SECOND = 1_000_000_000n
const SPAN_MAX_NS = 2n ** 63n - 1n

function clamp(value: bigint, max: bigint): bigint {
  return value > max ? max : value < -max ? -max : value
}

/** Returns a node without its children. */
export function showNode(key: string, node: TreeNode, nowNs: bigint): V2Node {
  const { modifiedIndex, createdIndex, value, expirationNs, children } = node
  if (expirationNs === undefined) {
    // Every write shows two nodes: literals are several times as fast as a spread.
    return children === undefined
      ? { key, value, modifiedIndex, createdIndex }
      : { key, dir: true, modifiedIndex, createdIndex }
  }
  // As in etcd, where a span of time has 63 bits and a sign; one that is longer is shown as the longest.
  const leftNs = clamp(expirationNs - nowNs, SPAN_MAX_NS)
  // Division drops the fraction: up for what is left, and towards the present for what is over.
  const ttl = Number(leftNs > 0n ? (leftNs + NS_PER_SECOND - 1n) / NS_PER_SECOND : leftNs / NS_PER_SECOND)
  const kind = children === undefined ? { value } : { dir: true as const }
  return { key, ...kind, expirationNs, ttl, modifiedIndex, createdIndex }
}

export interface ListOptions {
  readonly recursive: boolean
  /** Sorts each level by the bytes of the names; otherwise the oldest come first. */
  readonly sorted: boolean
  readonly nowNs: bigint
}

/**
 * Returns a node with its children, and with everything below them if `recursive`. They are shown when somebody takes them: if that
 * is later, the tree must be frozen.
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

/** Returns `listNode` with all nodes in place. It uses a loop, because trees can be deep. */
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
