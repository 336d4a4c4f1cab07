import { compareBytes } from '@etcd-ts/platform/bytes'

/** Compares the ends of two ranges; undefined means unbounded. */
export function compareEnds(a: Uint8Array | undefined, b: Uint8Array | undefined): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined)
  return compareBytes(a, b)
}

/** Whether a `range_end` is the single zero byte that means "no upper bound". */
export function isOpenEnd(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0
}
