/** Estimates the memory of nodes and events. */
import type { V2Event } from './v2-event.ts'

/** The objects of a node, with its places in its directory and among the expirations. */
const FILE_BYTES = 256
const DIRECTORY_BYTES = 1024

const NOT_LATIN_1 = /[\u0100-\uffff]/

/** V8 keeps a text in one byte a character if all of them fit, and in two otherwise. */
function textBytes(text: string): number {
  return NOT_LATIN_1.test(text) ? 2 * text.length : text.length
}

/**
 * Returns the size of a node without its children. The whole path counts, because snapshots and listings repeat it for each
 * node: a single key of 8,000 levels takes 64 MB there.
 */
export function nodeBytes(pathLength: number, value: string, isDirectory: boolean): number {
  return pathLength + (isDirectory ? DIRECTORY_BYTES : FILE_BYTES + textBytes(value))
}

/** Returns the size of the keys and values of an event. */
export function eventBytes({ node, prevNode }: V2Event): number {
  return node.key.length + textBytes(node.value ?? '') + textBytes(prevNode?.value ?? '')
}
