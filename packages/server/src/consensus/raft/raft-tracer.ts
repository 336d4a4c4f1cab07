import type { Entry } from '@etcd-ts/raft'
import type { Waiter } from './proposals.ts'
import type { PendingRead } from './read-index.ts'

/** Observes the stages of requests for `--enable-distributed-tracing`. Without that flag there is none. */
export interface RaftTracer {
  proposed(waiter: Waiter): void
  /** Called before `entries` are written to the WAL. @returns a function to call once they are durable, if any */
  appending(entries: readonly Entry[]): (() => void) | undefined
  applying(index: number): void
  settled(waiter: Waiter, isApplied: boolean): void
  /** Called before a read waits for its read index. @returns the read to queue in its place */
  reading(read: PendingRead): PendingRead
}
