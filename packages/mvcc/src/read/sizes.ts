import type { Limits, Task } from '@etcd-ts/platform'
import type { SizeSink } from '../index/key-index.ts'
import type { KeyRange } from '../index/leaf-ranges.ts'
import type { Rows } from '../rows/rows.ts'

interface View {
  readonly rows: Rows
  readonly current: number
  readonly compacted: number
  readonly limits: Limits
}

/** See `MvccStore.sizesInSteps`. Writes may run between the steps, but no compaction above `compacted`. */
export function* readSizes<Sink extends SizeSink>(
  ranges: readonly KeyRange[],
  { rows: { index }, current, compacted, limits }: View,
  sink: Sink,
  account: string | undefined,
): Task<{ readonly revision: number; readonly sink: Sink }> {
  for (const { key, rangeEnd } of ranges) {
    for (let from: Uint8Array | undefined = key; from !== undefined;) {
      const next: Uint8Array | undefined = index.partEnd(from, rangeEnd, limits.rowsPerStep)
      index.measure(from, next ?? rangeEnd, current, compacted, sink, account)
      from = next
      yield
    }
  }
  return { revision: current, sink }
}
