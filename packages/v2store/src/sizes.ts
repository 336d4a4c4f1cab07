/**
 * Estimates the size of nodes and events.
 *
 * Invariant: a node counts for no less than it takes in a snapshot, so one limit bounds both the heap and the snapshot.
 */
import { formatJson } from '@etcd-ts/api'
import { isSurrogate } from './path.ts'
import type { V2Event } from './v2-event.ts'

/** Fixed overhead per node, including its entries in the parent directory and the expiration heap. */
const FILE_BYTES = 256
const DIRECTORY_BYTES = 1024

const NOT_LATIN_1 = /[\u0100-\uffff]/
const NOT_PLAIN = /[^ !#-%'-;=?-[\]-~]/
/** The length of an escape such as `\u003c`. */
const ESCAPE_BYTES = 6
const ASCII_BYTES = Uint8Array.from({ length: 0x80 }, (_, code) => formatJson(String.fromCharCode(code)).length - 2)
/**
 * How much larger than its limit the history may be in a snapshot. Ordinary text expands less, and the history stays
 * below the 64 MiB that etcd 3.6 and later accept from a leader.
 */
const HISTORY_EXPANSION_MAX = 1.75

/** V8 stores a string in one byte per character if it is all Latin-1, and in two otherwise. */
function heapBytes(text: string): number {
  return NOT_LATIN_1.test(text) ? 2 * text.length : text.length
}

/** The most that `formatJson` makes of `text` in UTF-8, without the quotes. */
export function jsonBytes(text: string): number {
  let bytes = text.search(NOT_PLAIN)
  if (bytes < 0) return text.length
  for (let at = bytes; at < text.length; at++) {
    const code = text.charCodeAt(at)
    if (code < 0x80) bytes += ASCII_BYTES[code]!
    else if (code < 0x800) bytes += 2
    else if (text.codePointAt(at)! > 0xffff) {
      bytes += 4
      at++
    } else bytes += isSurrogate(code) || code === 0x2028 || code === 0x2029 ? ESCAPE_BYTES : 3
  }
  return bytes
}

export function textBytes(text: string): number {
  return Math.max(heapBytes(text), jsonBytes(text))
}

/** What `name` and its slash add to the size of a path. */
export function segmentBytes(name: string): number {
  return 1 + textBytes(name)
}

/**
 * The size of a node without its value and children. A snapshot has its name, and also its full path: a single key
 * with 8,000 levels takes 64 MB there.
 *
 * @param parentBytes the size of the parent's path
 */
export function entryBytes(parentBytes: number, name: string, isDirectory: boolean): number {
  return parentBytes + 2 * segmentBytes(name) + (isDirectory ? DIRECTORY_BYTES : FILE_BYTES)
}

/** The size of an event on the heap. */
export function eventBytes({ node, prevNode }: V2Event): number {
  return node.key.length + heapBytes(node.value ?? '') + heapBytes(prevNode?.value ?? '')
}

/** The size of an event in the history, which is part of every snapshot. */
export function historyBytes(event: V2Event): number {
  const { node, prevNode } = event
  const bytes =
    jsonBytes(node.key) * (prevNode === undefined ? 1 : 2) + jsonBytes(node.value ?? '') + jsonBytes(prevNode?.value ?? '')
  return Math.max(eventBytes(event), Math.ceil(bytes / HISTORY_EXPANSION_MAX))
}
