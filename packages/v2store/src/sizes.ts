/** Estimates the heap usage of nodes and events. */
import type { V2Event } from './v2-event.ts'

/** Fixed overhead per node, including its entries in the parent directory and the expiration heap. */
const FILE_BYTES = 256
const DIRECTORY_BYTES = 1024

const NOT_LATIN_1 = /[\u0100-\uffff]/

/** V8 stores a string in one byte per character if it is all Latin-1, and in two otherwise. */
function textBytes(text: string): number {
  return NOT_LATIN_1.test(text) ? 2 * text.length : text.length
}

/**
 * The size of a node without its children. The full path counts, because snapshots and listings repeat it for every
 * node: a single key with 8,000 levels takes 64 MB there.
 */
export function nodeBytes(pathLength: number, value: string, isDirectory: boolean): number {
  return pathLength + (isDirectory ? DIRECTORY_BYTES : FILE_BYTES + textBytes(value))
}

export function eventBytes({ node, prevNode }: V2Event): number {
  return node.key.length + textBytes(node.value ?? '') + textBytes(prevNode?.value ?? '')
}
