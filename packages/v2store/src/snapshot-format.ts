/**
 * Serializes the store in the JSON format of etcd's snapshots. Fields appear in this order:
 *
 *   { Root: <node>, WatcherHub: { EventHistory: { Queue: { Events: [<event or null> x 1000], Size, Front, Back, Capacity },
 *     StartIndex, LastIndex } }, CurrentIndex, Stats: {..}, CurrentVersion: 2 }
 *   <node>: { Path, CreatedIndex, ModifiedIndex, ExpireTime, Value, Children: {name: <node>, ..} sorted, or null for a file }
 *   <event>: as clients see it, but with full paths, and with `refresh: true` if it only renewed a TTL
 *
 * A node without a TTL has the ExpireTime `0001-01-01T00:00:00Z`. Events must have exactly Capacity entries: if it is
 * shorter, etcd panics at the next event.
 */
import type { Task } from '@etcd-ts/platform'
import { type EventRing, HISTORY_CAPACITY } from './event-history.ts'
import { eventJson } from './event-json.ts'
import { childPath } from './path.ts'
import { jsonString } from './json-string.ts'
import { formatTime } from './rfc3339.ts'
import type { TreeNode } from './tree.ts'
import type { V2Stats } from './v2-stats.ts'

export const PERMANENT = '0001-01-01T00:00:00Z'
/** The largest snapshot, with its framing, that a member can load: Node reads no larger file at once. */
export const SNAPSHOT_BYTES_MAX = 2 ** 31 - 1
const CHUNK_CHARS = 64 * 1024

/** A point-in-time view of the store, unaffected by later changes. */
export interface V2Image {
  readonly index: number
  /** Yields the JSON in chunks of about 64 KiB, each of which takes about a millisecond. */
  chunks(): Generator<string>
}

export interface ImageParts {
  readonly root: TreeNode
  readonly index: number
  readonly stats: V2Stats
  readonly history: EventRing
}

export function imageOf(parts: ImageParts): V2Image {
  return { index: parts.index, chunks: () => chunks(parts) }
}

/** Encodes the store as it was when `image` was taken. */
export function* encodeSnapshot(image: V2Image): Task<Buffer> {
  const chunks: Uint8Array[] = []
  for (const chunk of image.chunks()) {
    chunks.push(Buffer.from(chunk))
    yield
  }
  // Even the copy needs steps, because it causes a page fault for every 4 KiB.
  const json = Buffer.allocUnsafe(chunks.reduce((sum, { length }) => sum + length, 0))
  let at = 0
  for (const chunk of chunks) {
    json.set(chunk, at)
    at += chunk.length
    yield
  }
  return json
}

function* chunks({ root, index, stats, history }: ImageParts): Generator<string> {
  let text = '{"Root":'
  for (const fragment of nodeFragments(root)) {
    text += fragment
    if (text.length < CHUNK_CHARS) continue
    yield text
    text = ''
  }
  text += ',"WatcherHub":{"EventHistory":{"Queue":{"Events":['
  for (let i = 0; i < HISTORY_CAPACITY; i++) {
    const event = history.events[i]
    text += `${i === 0 ? '' : ','}${event === undefined ? 'null' : eventJson(event)}`
    if (text.length < CHUNK_CHARS) continue
    yield text
    text = ''
  }
  const { events, front, size } = history
  const back = (front + size) % HISTORY_CAPACITY
  const startIndex = events[front]?.node.modifiedIndex ?? 0
  const lastIndex = events[(back + HISTORY_CAPACITY - 1) % HISTORY_CAPACITY]?.node.modifiedIndex ?? 0
  yield `${text}],"Size":${size},"Front":${front},"Back":${back},"Capacity":${HISTORY_CAPACITY}},"StartIndex":${startIndex},"LastIndex":${lastIndex}}},"CurrentIndex":${index},"Stats":${JSON.stringify(stats)},"CurrentVersion":2}`
}

/** One fragment per start of a node, and per end of a directory. Iterative, because trees can be deep. */
function* nodeFragments(root: TreeNode): Generator<string> {
  yield headJson('/', root)
  const open = [openDirectory('/', root)]
  for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
    const next = top.children?.next()
    if (next === undefined || next.done === true) {
      open.pop()
      yield '}}'
      continue
    }
    const [name, node] = next.value
    const path = childPath(top.path, name)
    yield `${top.isEmpty ? '' : ','}${jsonString(name)}:${headJson(path, node)}`
    top.isEmpty = false
    if (node.children !== undefined) open.push(openDirectory(path, node))
  }
}

interface OpenDirectory {
  readonly path: string
  readonly children: Iterator<readonly [name: string, node: TreeNode]> | undefined
  /** True until its first child has been written. */
  isEmpty: boolean
}

function openDirectory(path: string, { children }: TreeNode): OpenDirectory {
  return { path, children: children?.byName(), isEmpty: true }
}

/** Serializes a whole file, or a directory up to its first child. */
function headJson(path: string, node: TreeNode): string {
  const expireTime = node.expirationNs === undefined ? PERMANENT : formatTime(node.expirationNs)
  return `{"Path":${jsonString(path)},"CreatedIndex":${node.createdIndex},"ModifiedIndex":${node.modifiedIndex},"ExpireTime":"${expireTime}","Value":${jsonString(node.value)},"Children":${node.children === undefined ? 'null}' : '{'}`
}
