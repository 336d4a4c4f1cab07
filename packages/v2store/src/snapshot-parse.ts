import { Children } from './children.ts'
import { parseTime } from './rfc3339.ts'
import { HISTORY_CAPACITY } from './event-history.ts'
import { PERMANENT } from './snapshot-format.ts'
import type { TreeNode } from './tree.ts'
import type { V2Action, V2Event, V2Node } from './v2-event.ts'
import { type V2Stats, newStats } from './v2-stats.ts'

/** The content of a snapshot. Parts that it lacks have the values of a new store. */
export interface ParsedSnapshot {
  readonly root: TreeNode
  readonly index: number
  readonly stats: V2Stats
  /** Oldest first. */
  readonly events: readonly V2Event[]
}

type Fields = Readonly<Record<string, unknown>>

/** Reads the JSON of a store. Its minimal form has only `Root` and `CurrentIndex`. @throws Error if the text is not a store */
export function parseSnapshot(text: string): ParsedSnapshot {
  // Every number in it is an index or a count, which have no more digits than a double holds.
  const { Root: root, CurrentIndex: index, Stats: stats, WatcherHub: hub } = fieldsOf(JSON.parse(text))
  const parsed = parseTree(root)
  if (parsed.children === undefined) throw new Error('the snapshot holds no tree')
  const counts = fieldsOf(stats)
  const parsedStats = newStats()
  for (const name of Object.keys(parsedStats) as (keyof V2Stats)[]) parsedStats[name] = numberOf(counts[name])
  return {
    root: parsed,
    index: numberOf(index),
    stats: { ...parsedStats, watchers: 0 },
    events: parseHistory(fieldsOf(fieldsOf(fieldsOf(hub)['EventHistory'])['Queue'])),
  }
}

/** Without recursion, since trees may be deep. */
function parseTree(json: unknown): TreeNode {
  const root = parseTreeNode(json, 0)
  const open = [{ json, node: root }]
  for (let top = open.pop(); top !== undefined; top = open.pop()) {
    if (top.node.children === undefined) continue
    const children = Object.entries(fieldsOf(fieldsOf(top.json)['Children']))
    for (const [i, [name, child]] of children.entries()) {
      const node = parseTreeNode(child, i - children.length - 1)
      top.node.children.set(name, node)
      if (node.children !== undefined) open.push({ json: child, node })
    }
  }
  return root
}

function parseTreeNode(json: unknown, position: number): TreeNode {
  const { Value: value, Children: children, ExpireTime: expireTime, ...indexes } = fieldsOf(json)
  const isFile = children === null || children === undefined
  const hasEnd = typeof expireTime === 'string' && expireTime !== PERMANENT
  return {
    generation: 0,
    createdIndex: numberOf(indexes['CreatedIndex']),
    modifiedIndex: numberOf(indexes['ModifiedIndex']),
    position,
    value: isFile && typeof value === 'string' ? value : '',
    expirationNs: hasEnd ? timeOf(expireTime) : undefined,
    children: isFile ? undefined : new Children(),
  }
}

function parseHistory({ Events: events, Size: size, Front: front, Capacity: capacity }: Fields): V2Event[] {
  if (!Array.isArray(events)) return []
  const room = numberOf(capacity) || HISTORY_CAPACITY
  const parsed: V2Event[] = []
  for (let i = 0; i < Math.min(numberOf(size), room); i++) {
    const event: unknown = events[(numberOf(front) + i) % room]
    if (event === null || event === undefined) throw new Error('the snapshot holds fewer events than it says')
    parsed.push(parseEvent(fieldsOf(event)))
  }
  return parsed
}

function parseEvent({ action, node, prevNode, refresh }: Fields): V2Event {
  const parsed = parseEventNode(fieldsOf(node))
  return {
    // What etcd writes there is one of them; anything else would only be shown as it came.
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
  if (ns === undefined) throw new Error(`the snapshot holds a time in no known form: ${text}`)
  return ns
}

function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {}
}

function numberOf(value: unknown): number {
  if (value === undefined || value === null) return 0
  if (typeof value !== 'number' || !Number.isSafeInteger(value))
    throw new Error(`the snapshot holds ${JSON.stringify(value)} where a number belongs`)
  return value
}
