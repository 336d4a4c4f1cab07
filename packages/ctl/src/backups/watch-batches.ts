import type { etcdserverpb } from '@etcd-ts/api'
import type { Watcher } from '@etcd-ts/client'

/** The flow-control window of a stream, and so the most that can arrive during a round trip. */
const BATCH_BYTES = 4 * 1024 * 1024
/** The estimated memory of a response or an event, without keys and values. */
const OVERHEAD_BYTES = 256

/**
 * Yields all responses that have arrived since the previous step, so that a consumer which needs a round trip for each
 * step keeps up. A full batch applies backpressure. Leaving the loop cancels the watcher.
 *
 * @throws the watcher's error, after the responses that preceded it
 */
export async function* watchBatches(watcher: Watcher): AsyncGenerator<etcdserverpb.WatchResponse[], void> {
  const batch: etcdserverpb.WatchResponse[] = []
  let sizeBytes = 0
  let isOver = false
  // The reader waits only while the batch is full, and the consumer only while it is empty.
  let wake = (): void => undefined
  const changed = (): Promise<void> => new Promise((resolve) => (wake = resolve))
  const read = async (): Promise<void> => {
    for await (const response of watcher) {
      batch.push(response)
      sizeBytes += sizeOf(response)
      wake()
      if (sizeBytes >= BATCH_BYTES) await changed()
    }
  }
  const reading = read().finally(() => {
    isOver = true
    wake()
  })
  reading.catch(() => undefined) // it may reject before it is awaited
  try {
    for (;;) {
      if (batch.length > 0) {
        sizeBytes = 0
        wake()
        yield batch.splice(0)
      } else if (isOver) return await reading
      else await changed()
    }
  } finally {
    watcher.cancel()
    wake()
  }
}

function sizeOf({ events }: etcdserverpb.WatchResponse): number {
  let sizeBytes = OVERHEAD_BYTES
  for (const { kv } of events) sizeBytes += OVERHEAD_BYTES + (kv ? kv.key.length + kv.value.length : 0)
  return sizeBytes
}
