/** Raft does not decode membership changes, so the simulations use two bytes: the type, and the member's id. */
import { type ConfChange, type ConfChangeType, type Entry, EntryType, newEntry } from '../messages.ts'

export type Change = Pick<ConfChange, 'type' | 'nodeId'>

export function entryOfChange({ type, nodeId }: Change): Entry {
  return newEntry(EntryType.EntryConfChange, Uint8Array.of(type, Number(nodeId)))
}

/** Undefined for a normal entry. */
export function changeOf({ type, data }: Entry): Change | undefined {
  if (type === EntryType.EntryNormal) return undefined
  return { type: data![0] as ConfChangeType, nodeId: BigInt(data![1]!) }
}
