import type { Task } from '@etcd-ts/platform'
import { nodeJson } from './event-json.ts'
import { isPlain } from './json-string.ts'
import { type ListOptions, showNode } from './show-node.ts'
import { childPath, isHiddenName } from './path.ts'
import type { TreeNode } from './tree.ts'

const EVENT_BYTES = '{"action":"get","node":}'.length
const FILE_BYTES = '{"key":"/","value":"","modifiedIndex":,"createdIndex":}'.length
const LIST_BYTES = ',"nodes":[]'.length
const BYTES_PER_STEP = 64 * 1024

/**
 * Returns the UTF-8 size of the JSON for a read of `root`, in a fraction of the time that formatting it takes. The tree
 * must be frozen.
 *
 * @param prefix see `eventChunks`
 */
export function* listingSize(
  key: string,
  root: TreeNode,
  { recursive, nowNs }: ListOptions,
  prefix: string,
): Task<number> {
  const formattedSize = (path: string, node: TreeNode): number =>
    Buffer.byteLength(nodeJson(showNode(path, node, nowNs), prefix))
  let bytes = EVENT_BYTES + formattedSize(key, root)
  let pausedAt = 0
  const open = [openDirectory(key, root)]
  for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
    const next = top.children?.next()
    if (next === undefined || next.done === true) {
      open.pop()
      continue
    }
    const [name, node] = next.value
    if (isHiddenName(name)) continue
    bytes += top.isEmpty ? LIST_BYTES : ','.length
    top.isEmpty = false
    if (top.isPlain && isPlainFile(name, node)) {
      const texts = top.path.length - prefix.length + name.length + node.value.length
      bytes += FILE_BYTES + texts + digitsOf(node.modifiedIndex) + digitsOf(node.createdIndex)
    } else {
      const path = childPath(top.path, name)
      bytes += formattedSize(path, node)
      if (recursive && node.children !== undefined) open.push(openDirectory(path, node))
    }
    if (bytes - pausedAt < BYTES_PER_STEP) continue
    pausedAt = bytes
    yield
  }
  return bytes
}

function openDirectory(path: string, { children }: TreeNode) {
  return { path, isPlain: path !== '/' && isPlain(path), children: children?.byName(), isEmpty: true }
}

/** Whether its JSON has all fields of `FILE_BYTES`, no others, and no escapes. */
function isPlainFile(name: string, node: TreeNode): boolean {
  const { children, expirationNs, modifiedIndex, createdIndex, value } = node
  const isPermanentFile = children === undefined && expirationNs === undefined
  return isPermanentFile && modifiedIndex > 0 && createdIndex > 0 && isPlain(name) && isPlain(value)
}

function digitsOf(index: number): number {
  let digits = 1
  for (let limit = 10; limit <= index; limit *= 10) digits++
  return digits
}
