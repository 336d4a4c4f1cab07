import type { Entry } from '../messages.ts'

const TWO_TO_35 = 2 ** 35
const TWO_TO_42 = 2 ** 42
const TWO_TO_49 = 2 ** 49

/** Returns how many bytes `value`, a whole number from 0 to 2^53, takes as a protobuf varint. */
export function varintSize(value: number): number {
  if (value < 0x80) return 1
  if (value < 0x4000) return 2
  if (value < 0x20_0000) return 3
  if (value < 0x1000_0000) return 4
  if (value < TWO_TO_35) return 5
  if (value < TWO_TO_42) return 6
  return value < TWO_TO_49 ? 7 : 8
}

/**
 * Returns the encoded size of `entry`. The fields `type`, `term` and `index` are always written, `data` only if there is some.
 */
export function entrySize(entry: Entry): number {
  const scalars = 4 + varintSize(entry.term) + varintSize(entry.index)
  const { data } = entry
  return data === undefined ? scalars : scalars + 1 + varintSize(data.length) + data.length
}

/** Returns the total length of the entries' data, which is what the limits on inflight and unapplied bytes count. */
export function dataBytes(entries: readonly Entry[]): number {
  let size = 0
  for (let i = 0; i < entries.length; i++) size += entries[i]!.data?.length ?? 0
  return size
}
