import type { etcdserverpb } from '@etcd-ts/api'
import type { UnaryCall } from '@etcd-ts/grpc'
import type { MvccStore } from '@etcd-ts/mvcc'
import type { Clock, Scheduler } from '@etcd-ts/platform'
import { onBehalfOf } from './respond.ts'
import type { ResponseWriter } from './response-writer.ts'

/** How often a range that waits for its client checks whether the call has ended or a compaction is overdue. */
const POLL_INTERVAL_MS = 100

interface Parts {
  readonly store: MvccStore
  readonly loop: { readonly term: number }
  readonly scheduler: Scheduler
  readonly clock: Clock
}

/** Sends a range that may not fit in memory, reading it as the stream drains. The call must have `respondInParts`. */
export async function sendRangeInParts(
  call: UnaryCall,
  request: etcdserverpb.RangeRequest,
  writer: ResponseWriter,
  { store, loop, scheduler, clock }: Parts,
): Promise<void> {
  const { revision } = store
  const cursor = store.rangeCursor(request)
  const pin = store.pin(cursor.revision)
  try {
    const measured = await scheduler.run(cursor.measure(), onBehalfOf(call))
    writer.header(revision, loop.term)
    const headerBytes = writer.length
    writer.endRange(measured)
    const fields = Buffer.from(writer.bytes.subarray(0, writer.length))
    let hasRoom = true
    let wake = (): void => undefined
    const response = call.respondInParts!(fields.length + measured.bytes, () => {
      hasRoom = true
      wake()
    })
    // A slow client must not stop compactions, so the rest goes into memory once one is overdue.
    const mustWait = (): boolean => !hasRoom && !call.ended && store.retainedRevision <= cursor.revision
    response.write([fields.subarray(0, headerBytes)])
    for (let left = measured.bytes; left > 0;) {
      while (mustWait()) {
        const timer = clock.setTimer(POLL_INTERVAL_MS, () => wake())
        await new Promise<void>((resolve) => (wake = resolve))
        timer.cancel()
      }
      const part = await scheduler.run(cursor.next(), onBehalfOf(call))
      left -= part.bytes
      if (part.bytes === 0 || left < 0)
        throw new Error('the rows of a range differ from their sizes in the index')
      hasRoom = response.write(part.finish())
    }
    response.write([fields.subarray(headerBytes)])
    response.end()
  } finally {
    pin.release()
  }
}
