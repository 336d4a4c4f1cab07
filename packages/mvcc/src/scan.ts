import type { Bucket, RowReader } from '@etcd-ts/backend'
import type { Clock } from '@etcd-ts/platform'
import { endTurn } from './turns.ts'

/** A scan gives way to other work after this many rows or bytes, or this time, at which it looks now and then. */
const SLICE_ROWS_MAX = 1000
const SLICE_BYTES_MAX = 1024 * 1024
const SLICE_MS_MAX = 2
const ROWS_PER_LOOK = 64

/** A scan was given up, because its rows are not those of the store any more or the store is closing. */
export class ScanStopped extends Error {
  override readonly name = 'ScanStopped'
}

/**
 * Calls `visit` for all rows of a bucket, with pauses for other work. It may see a row that changes meanwhile in its old or new
 * state.
 *
 * @param to exclusive; undefined for no end
 * @throws ScanStopped when the signal is aborted
 */
export async function scanInSlices(
  reader: RowReader,
  bucket: Bucket,
  to: Uint8Array | undefined,
  clock: Clock,
  visit: (key: Uint8Array, value: Uint8Array) => void,
  signal?: AbortSignal,
): Promise<void> {
  for (let from: Uint8Array | undefined = new Uint8Array(0); from !== undefined;) {
    const start: Uint8Array = from
    let rows = 0
    let bytes = 0
    if (signal?.aborted === true) throw new ScanStopped()
    const endMs = clock.monotonicMs() + SLICE_MS_MAX
    from = undefined
    reader.scan(bucket, start, to, (key, value) => {
      const isLate = rows > 0 && rows % ROWS_PER_LOOK === 0 && clock.monotonicMs() >= endMs
      if (rows++ === SLICE_ROWS_MAX || bytes > SLICE_BYTES_MAX || isLate) {
        from = new Uint8Array(key)
        return false
      }
      bytes += value.length
      visit(key, value)
      return true
    })
    if (from !== undefined) await endTurn(clock, endMs)
  }
}
