import { jsonString } from './json-string.ts'
import { formatTime } from './rfc3339.ts'
import type { V2Event, V2Listing } from './v2-event.ts'

const CHUNK_CHARS = 4 * 1024

/**
 * Formats an event as etcd's JSON: `{"action":..,"node":{..},"prevNode":{..}}`. It yields chunks of about 4 KiB, so
 * that a large directory does not block the event loop.
 *
 * @param prefix stripped from keys (`/1` for clients); a key that becomes empty is omitted
 */
export function* eventChunks(
  event: Pick<V2Event, 'action' | 'prevNode'> & { readonly node: V2Listing },
  prefix: string,
): Generator<string> {
  const { action, node, prevNode } = event
  let text = `{"action":"${action}","node":`
  if (node.nodes === undefined) text += nodeJson(node, prefix)
  else {
    for (const fragment of listingFragments(node, prefix)) {
      text += fragment
      if (text.length < CHUNK_CHARS) continue
      yield text
      text = ''
    }
  }
  yield prevNode === undefined ? `${text}}` : `${text},"prevNode":${nodeJson(prevNode, prefix)}}`
}

/** Like `eventChunks`, but returns one string. */
export function eventText(event: V2Event, prefix: string): string {
  return [...eventChunks(event, prefix)].join('')
}

export function eventJson(event: V2Event): string {
  const text = eventText(event, '')
  return event.refresh ? `${text.slice(0, -1)},"refresh":true}` : text
}

/** One fragment per file, and per start and end of a directory. Iterative, because trees can be deep. */
function* listingFragments(root: V2Listing, prefix: string): Generator<string> {
  yield headJson(root, prefix)
  const open = [openNode(root)]
  for (let top = open.at(-1); top !== undefined; top = open.at(-1)) {
    const next = top.children?.next()
    if (next === undefined || next.done === true) {
      open.pop()
      yield `${top.hasChildren ? ']' : ''}${tailJson(top.node)}`
      continue
    }
    const child = next.value
    const head = `${top.hasChildren ? ',' : ',"nodes":['}${headJson(child, prefix)}`
    top.hasChildren = true
    if (child.nodes === undefined) yield head + tailJson(child)
    else {
      yield head
      open.push(openNode(child))
    }
  }
}

interface OpenNode {
  readonly node: V2Listing
  readonly children: Iterator<V2Listing> | undefined
  hasChildren: boolean
}

function openNode(node: V2Listing): OpenNode {
  return { node, children: node.nodes?.[Symbol.iterator](), hasChildren: false }
}

/** Formats a node without its children. */
export function nodeJson(node: V2Listing, prefix: string): string {
  return headJson(node, prefix) + tailJson(node)
}

/** The opening brace and the fields that precede `nodes`, if any. */
function headJson(node: V2Listing, prefix: string): string {
  const key = node.key.slice(prefix.length)
  // Fast path for a file without a TTL, of which a listing has thousands.
  if (key !== '' && node.value !== undefined && node.expirationNs === undefined)
    return `{"key":${jsonString(key)},"value":${jsonString(node.value)}`
  const parts: string[] = []
  if (key !== '') parts.push(`"key":${jsonString(key)}`)
  if (node.value !== undefined) parts.push(`"value":${jsonString(node.value)}`)
  if (node.dir) parts.push('"dir":true')
  if (node.expirationNs !== undefined) parts.push(`"expiration":"${formatTime(node.expirationNs)}"`)
  if (node.ttl !== undefined && node.ttl !== 0) parts.push(`"ttl":${node.ttl}`)
  return `{${parts.join(',')}`
}

/** The fields that follow `nodes`. Each starts with a comma, because some field always precedes them. */
function tailJson({ modifiedIndex, createdIndex }: V2Listing): string {
  const modified = modifiedIndex === 0 ? '' : `,"modifiedIndex":${modifiedIndex}`
  const created = createdIndex === 0 ? '' : `,"createdIndex":${createdIndex}`
  return `${modified}${created}}`
}
