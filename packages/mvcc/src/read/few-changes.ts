import { type KeyRange, someChanged } from '../index/leaf-ranges.ts'
import { TOMBSTONE_BIT } from '../index/revision-history.ts'
import type { Change } from '../results.ts'
import type { Cold, KeyRow, RowList } from '../rows/cold-rows.ts'
import { deletedKeyValue } from '../rows/key-value.ts'
import type { Rows } from '../rows/rows.ts'
import type { ChangeLimits } from './changes.ts'

export interface PastChange extends Change {
  readonly revision: number
}

export type FewChanges = { readonly kind: 'changes'; readonly changes: readonly PastChange[] } | Cold

/**
 * Reads the changes of a range in the revisions `from` to `to`, in order. The index locates their rows, so the changes of
 * other keys cost nothing. None of these revisions may be compacted, or have tombstones that are still deferred.
 *
 * @returns undefined, without reading a row, if they exceed a limit
 */
export function readFewChanges(
  rows: Rows,
  range: KeyRange,
  { from, to }: { readonly from: number; readonly to: number },
  { changesMax, bytesMax }: Omit<ChangeLimits, 'rowsMax'>,
): FewChanges | undefined {
  const { index } = rows
  const found: KeyRow[] = []
  let keys = 0
  let bytes = 0
  // Keys count too, because those of a leaf that is being deleted have no new revision yet.
  const exceedsLimits = (id: number): boolean =>
    ++keys > changesMax ||
    index.someRevision(id, from, (main, sub, rowBytes) => {
      bytes += rowBytes
      return found.push({ id, main, sub }) > changesMax || bytes > bytesMax
    })
  if (someChanged(index, range, from, exceedsLimits)) return undefined
  const places = found
    .filter(({ main }) => main <= to)
    .toSorted((a, b) => a.main - b.main || (a.sub % TOMBSTONE_BIT) - (b.sub % TOMBSTONE_BIT))
  const puts: RowList = {
    length: places.length,
    at: (i) => (places[i]!.sub < TOMBSTONE_BIT ? places[i] : undefined),
  }
  const changes: PastChange[] = []
  for (const { id, main, sub } of places) {
    const deleted = sub >= TOMBSTONE_BIT
    const wait = rows.cold.waitFor(puts, changes.length)
    if (wait !== undefined) return { kind: 'cold', wait }
    const kv = deleted ? deletedKeyValue(index.keyOf(id), main) : rows.at(id, main, sub, false)
    changes.push({ revision: main, deleted, kv })
  }
  return { kind: 'changes', changes }
}
