import type { Task } from '@etcd-ts/platform'
import { Children } from './children.ts'
import { parseTime } from './rfc3339.ts'
import { HISTORY_BYTES_MAX, HISTORY_CAPACITY } from './event-history.ts'
import { Expirations } from './expirations.ts'
import { JsonCursor } from './json-cursor.ts'
import { childPath } from './path.ts'
import { escapeBytes, historyBytes, segmentBytes } from './sizes.ts'
import { PERMANENT } from './snapshot-format.ts'
import { type TreeNode, treeBytes, treeEscapeBytes } from './tree.ts'
import type { V2Action, V2Event, V2Node } from './v2-event.ts'
import { type V2Stats, newStats } from './v2-stats.ts'

/** A parsed snapshot. Missing parts take the values of an empty store. */
export interface ParsedSnapshot {
  readonly root: TreeNode
  readonly expirations: Expirations
  readonly index: number
  readonly stats: V2Stats
  /** Oldest first. */
  readonly events: readonly V2Event[]
}

type Fields = Readonly<Record<string, unknown>>

/** A node whose closing brace has not been read yet. */
interface OpenNode {
  readonly name: string
  readonly path: string
  readonly pathBytes: number
  readonly fields: Record<string, unknown>
  children: Children<TreeNode> | undefined
  /** Whether the cursor is inside the node's `Children` object. */
  isInChildren: boolean
}

/** Input consumed between yields: about 100 nodes, or less than a millisecond. */
const BYTES_PER_STEP = 16 * 1024
/** Restored nodes are numbered from here, so that even in the largest directory they sort before later ones. */
const FIRST_POSITION = -(2 ** 30)
const NUMBER = /^(?:0|[1-9]\d{0,9})$/
const FIRST_NUMBER_POSITION = FIRST_POSITION - 1e10

/**
 * Parses a snapshot for `V2Store.restore`. The minimal snapshot has only `Root` and `CurrentIndex`.
 *
 * @param json UTF-8; must not be modified until the task completes
 * @throws SyntaxError if it is not JSON; Error if it is not a store
 */
export function* parseSnapshot(json: Uint8Array): Task<ParsedSnapshot> {
  const cursor = new JsonCursor(json)
  const expirations = new Expirations()
  // Every number here is an index or a counter, so it fits in a double.
  const fields: Record<string, unknown> = {}
  let root: TreeNode | undefined
  let events: V2Event[] = []
  if (cursor.enter()) {
    for (let name = cursor.name(); name !== undefined; name = cursor.name()) {
      if (name === 'Root' && cursor.enter()) root = yield* parseTree(cursor, expirations)
      else if (name === 'WatcherHub') events = yield* parseHistory(cursor, ['EventHistory', 'Queue'])
      else fields[name] = cursor.value()
    }
  } else cursor.value()
  cursor.end()
  if (root?.children === undefined) throw new Error('the snapshot contains no tree')
  const { CurrentIndex: index, Stats: stats } = fields
  const counts = fieldsOf(stats)
  const parsedStats = newStats()
  for (const name of Object.keys(parsedStats) as (keyof V2Stats)[]) parsedStats[name] = numberOf(counts[name])
  return {
    root,
    expirations,
    index: numberOf(index),
    stats: { ...parsedStats, watchers: 0 },
    events,
  }
}

/** Parses the root object, which `cursor` has already entered. Iterative, because trees can be deep. */
function* parseTree(cursor: JsonCursor, expirations: Expirations): Task<TreeNode> {
  const open = [openNode('', '/', 0)]
  const add = (parent: OpenNode, name: string, fields: Fields, children?: Children<TreeNode>): void => {
    const siblings = parent.children!
    const before = siblings.get(name)
    const node = nodeOf(fields, children, before?.position ?? positionOf(name, siblings.size))
    const path = childPath(parent.path, name)
    siblings.bytes += treeBytes(parent.pathBytes, name, node) - treeBytes(parent.pathBytes, name, before)
    siblings.escapeBytes += treeEscapeBytes(node) - treeEscapeBytes(before)
    siblings.set(name, node)
    if (node.expirationNs !== undefined) expirations.set(path, node.expirationNs)
  }
  for (let pausedAt = cursor.at; ;) {
    if (cursor.at - pausedAt > BYTES_PER_STEP) {
      pausedAt = cursor.at
      yield
    }
    const top = open.at(-1)!
    const name = cursor.name()
    if (name === undefined) {
      if (top.isInChildren) top.isInChildren = false
      else if (open.length === 1) return nodeOf(top.fields, top.children, 0)
      else {
        open.pop()
        add(open.at(-1)!, top.name, top.fields, top.children)
      }
    } else if (top.isInChildren) {
      // Distinct names with invalid UTF-8 can collide once encoded as JSON. The last one wins.
      if (top.children!.get(name) !== undefined) expirations.remove(childPath(top.path, name))
      // A file contains no nested object, and parsing it in one call takes half the time.
      const file = cursor.value(1)
      if (file !== undefined) add(top, name, fieldsOf(file))
      else if (cursor.enter())
        open.push(openNode(name, childPath(top.path, name), top.pathBytes + segmentBytes(name)))
      else throw new Error('the snapshot contains an array where a node belongs')
    } else if (name === 'Children' && cursor.enter()) {
      top.children = new Children()
      top.isInChildren = true
    } else top.fields[name] = cursor.value()
  }
}

function openNode(name: string, path: string, pathBytes: number): OpenNode {
  return { name, path, pathBytes, fields: {}, children: undefined, isInChildren: false }
}

/** A snapshot does not record insertion order. Numeric names come first, by value, then the others in file order. */
function positionOf(name: string, place: number): number {
  return NUMBER.test(name) ? FIRST_NUMBER_POSITION + Number(name) : FIRST_POSITION + place
}

function nodeOf(fields: Fields, children: Children<TreeNode> | undefined, position: number): TreeNode {
  const { Value: given, ExpireTime: expireTime } = fields
  const value = children === undefined && typeof given === 'string' ? given : ''
  const expires = typeof expireTime === 'string' && expireTime !== PERMANENT
  return {
    generation: 0,
    createdIndex: numberOf(fields['CreatedIndex']),
    modifiedIndex: numberOf(fields['ModifiedIndex']),
    position,
    value,
    escapeBytes: escapeBytes(value),
    expirationNs: expires ? timeOf(expireTime) : undefined,
    children,
  }
}

/** Descends through the properties `names` of the next value to the event queue. @returns the events, oldest first */
function* parseHistory(cursor: JsonCursor, names: readonly string[]): Task<V2Event[]> {
  if (!cursor.enter()) {
    cursor.value()
    return []
  }
  const fields: Record<string, unknown> = {}
  let events: V2Event[] = []
  let ring: Buffer[] | undefined
  for (let name = cursor.name(); name !== undefined; name = cursor.name()) {
    if (name === names[0]) events = yield* parseHistory(cursor, names.slice(1))
    else if (names.length === 0 && name === 'Events' && cursor.enterArray()) {
      ring = []
      for (let item = cursor.item(); item !== undefined; item = cursor.item()) {
        ring.push(item)
        if (item.length > BYTES_PER_STEP) yield
      }
    } else fields[name] = cursor.value()
  }
  return ring === undefined ? events : yield* newestEvents(ring, fields)
}

/** Parses only the events that the history will retain: the raw JSON in `ring` can take gigabytes. */
function* newestEvents(ring: readonly Buffer[], queue: Fields): Task<V2Event[]> {
  const room = numberOf(queue['Capacity']) || HISTORY_CAPACITY
  const front = numberOf(queue['Front'])
  const events: V2Event[] = []
  let bytes = 0
  for (let i = Math.min(numberOf(queue['Size']), room) - 1; i >= 0 && bytes <= HISTORY_BYTES_MAX; i--) {
    const json = ring[(front + i) % room]?.toString() ?? 'null'
    const fields: unknown = JSON.parse(json)
    if (fields === null) throw new Error('the snapshot contains fewer events than it says')
    const event = parseEvent(fieldsOf(fields))
    events.push(event)
    bytes += historyBytes(event)
    if (json.length > BYTES_PER_STEP) yield
  }
  return events.reverse()
}

function parseEvent({ action, node, prevNode, refresh }: Fields): V2Event {
  const parsed = parseEventNode(fieldsOf(node))
  return {
    // etcd writes only known actions. An unknown one is harmless, because it would only be echoed to clients.
    action: String(action) as V2Action,
    node: parsed,
    ...(prevNode === undefined || prevNode === null ? {} : { prevNode: parseEventNode(fieldsOf(prevNode)) }),
    index: parsed.modifiedIndex,
    ...(refresh === true ? { refresh } : {}),
  }
}

function parseEventNode(fields: Fields): V2Node {
  const { key, value, dir, expiration, ttl } = fields
  return {
    key: typeof key === 'string' ? key : '',
    ...(typeof value === 'string' ? { value } : {}),
    ...(dir === true ? { dir } : {}),
    ...(typeof expiration === 'string' ? { expirationNs: timeOf(expiration), ttl: numberOf(ttl) } : {}),
    modifiedIndex: numberOf(fields['modifiedIndex']),
    createdIndex: numberOf(fields['createdIndex']),
  }
}

function timeOf(text: string): bigint {
  const ns = parseTime(text)
  if (ns === undefined) throw new Error(`the snapshot contains an invalid time: ${text}`)
  return ns
}

function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {}
}

function numberOf(value: unknown): number {
  if (value === undefined || value === null) return 0
  if (typeof value !== 'number' || !Number.isSafeInteger(value))
    throw new Error(`the snapshot contains ${JSON.stringify(value)} where a number belongs`)
  return value
}
