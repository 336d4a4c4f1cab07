/** Prefetches the start of a range before it is read. A call can then wait for the disk without holding memory for its response. */
import type { etcdserverpb } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import type { KeyRow } from '../rows/cold-rows.ts'
import type { Rows } from '../rows/rows.ts'
import { hasFilter, isInKeyOrder, limitOf } from './range.ts'

const SAMPLED_ROWS = 8
/** A page of a Kubernetes list fits into both. */
const ROWS_MAX = 512
const BYTES_MAX = 4 * 1024 * 1024

/** Whether one of the first few rows of a range is cold. */
export function startsCold(request: etcdserverpb.RangeRequest, rows: Rows, current: number): boolean {
  const first = rows.cold.areLikely ? firstRows(request, rows, current, SAMPLED_ROWS) : []
  return first.some((_, i) => rows.cold.waitFor(first, i) !== undefined)
}

/** It needs no pin: after its first step, it uses only the places of the rows, which may be gone. */
export function* prefetchRange(request: etcdserverpb.RangeRequest, rows: Rows, current: number): Task<void> {
  const first = firstRows(request, rows, current, ROWS_MAX).map(({ main, sub }) => ({ main, sub }))
  for (let i = 0; i < first.length; i++) yield rows.cold.waitFor(first, i)
}

/** Returns none if it takes the whole range to tell which rows are read. */
function firstRows(
  request: etcdserverpb.RangeRequest,
  { index }: Rows,
  current: number,
  count: number,
): KeyRow[] {
  const { key, rangeEnd, revision } = request
  if (request.countOnly || hasFilter(request) || !isInKeyOrder(request)) return []
  const at = revision > 0n && revision < current ? Number(revision) : current
  const wanted = Math.min(count, limitOf(request))
  const found: KeyRow[] = []
  // Deleted keys can make a part empty, so the number of parts is bounded too.
  for (
    let from: Uint8Array | undefined = key, parts = 0;
    from && found.length < wanted && parts < count;
    parts++
  ) {
    if (rangeEnd.length > 0) from = index.collectPart(from, rangeEnd, at, count)
    else from = void index.collectKey(key, at, 1)
    found.push(...index.ids.map((id, i) => ({ id, main: index.mains[i]!, sub: index.subs[i]! })))
  }
  let bytes = 0
  return found
    .slice(0, wanted)
    .filter(({ id }, i) => (bytes += index.rowLengthAt(id, at)) <= BYTES_MAX || i === 0)
}
