import { compareBytes } from '@etcd-ts/platform/bytes'

/** Compares the ends of two ranges; undefined is behind all keys. */
export function compareEnds(a: Uint8Array | undefined, b: Uint8Array | undefined): number {
  if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined)
  return compareBytes(a, b)
}

/** Whether the `range_end` of a request or permission is the one zero byte that stands for no upper end. */
export function isOpenEnd(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0
}
