/** Estimates the memory of nodes and events. A character counts as a byte; V8 needs two in a text that is not Latin-1. */
import type { V2Event } from './v2-event.ts'

/** The objects of a node, with its places in its directory and among the expirations. */
const FILE_BYTES = 256
const DIRECTORY_BYTES = 1024

/**
 * Returns the size of a node without its children. The whole path counts, because snapshots and listings repeat it for each
 * node: a single key of 8,000 levels takes 64 MB there.
 */
export function nodeBytes(pathLength: number, value: string, isDirectory: boolean): number {
  return pathLength + (isDirectory ? DIRECTORY_BYTES : FILE_BYTES + value.length)
}

/** Returns the size of the keys and values of an event. */
export function eventBytes({ node, prevNode }: V2Event): number {
  return node.key.length + (node.value?.length ?? 0) + (prevNode?.value?.length ?? 0)
}
