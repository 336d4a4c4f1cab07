/**
 * Estimates the size of nodes and events.
 *
 * Invariant: a node counts for no less than it takes in a snapshot, and without its `escapeBytes` for no less than on the heap.
 */
import { jsonBytes } from './json-string.ts'
import type { V2Event } from './v2-event.ts'

/** Fixed overhead per node, including its entries in the parent directory and the expiration heap. */
const FILE_BYTES = 256
const DIRECTORY_BYTES = 1024
/** The most that a node takes in a snapshot besides its name, path and value. */
const FIELDS_BYTES = 160

const NOT_LATIN_1 = /[\u0100-\uffff]/
/**
 * How much larger than its limit the history may be in a snapshot. Ordinary text expands less, and the history stays
 * below the 64 MiB that etcd 3.6 and later accept from a leader.
 */
const HISTORY_EXPANSION_MAX = 1.75

/** V8 stores a string in one byte per character if it is all Latin-1, and in two otherwise. */
export function heapBytes(text: string): number {
  return NOT_LATIN_1.test(text) ? 2 * text.length : text.length
}

/** How much more `text` takes in a snapshot than on the heap. */
export function escapeBytes(text: string): number {
  return Math.max(0, jsonBytes(text) - heapBytes(text))
}

/** What `name` and its slash add to the size of a path. */
export function segmentBytes(name: string): number {
  return 1 + Math.max(heapBytes(name), jsonBytes(name))
}

/**
 * The size of a node without its value and children. A snapshot has its name, and also its full path: a single key
 * with 8,000 levels takes 64 MB there.
 *
 * @param parentBytes the size of the parent's path
 */
export function entryBytes(parentBytes: number, name: string, isDirectory: boolean): number {
  const nameBytes = segmentBytes(name)
  return (
    parentBytes + nameBytes + Math.max(FIELDS_BYTES + nameBytes, isDirectory ? DIRECTORY_BYTES : FILE_BYTES)
  )
}

/** The size of an event on the heap. */
export function eventBytes({ node, prevNode }: V2Event): number {
  return node.key.length + heapBytes(node.value ?? '') + heapBytes(prevNode?.value ?? '')
}

/** The size of an event in the history, which is part of every snapshot. */
export function historyBytes(event: V2Event): number {
  const { node, prevNode } = event
  const bytes =
    jsonBytes(node.key) * (prevNode === undefined ? 1 : 2) +
    jsonBytes(node.value ?? '') +
    jsonBytes(prevNode?.value ?? '')
  return Math.max(eventBytes(event), Math.ceil(bytes / HISTORY_EXPANSION_MAX))
}
