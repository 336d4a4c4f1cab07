import type { LateRows } from './backend.ts'
import type { BackendError } from './error.ts'
import { RowBatch } from './row-batch.ts'

/** A caller that waits until what was written before its call is durable. */
export interface Waiter {
  resolve(): void
  reject(error: BackendError): void
  /** Is called when the awaited rows have been replaced, and the new ones are durable. */
  replaced(): void
}

/** A batch, and the callers that wait for its commit. */
export class OpenBatch extends RowBatch {
  readonly waiters: Waiter[] = []
  /** Set in an empty batch that stands for rows which are made when its turn comes. */
  readonly late: LateRows | undefined

  constructor(late?: LateRows) {
    super()
    this.late = late
  }
}
