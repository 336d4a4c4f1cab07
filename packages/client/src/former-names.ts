import type { QueuePosition } from './core/concurrency/contender.ts'
import type { AcquireOptions } from './etcd/acquire.ts'
import type { StoreWatchOptions } from './etcd/watch.ts'
import type { UndoResult } from './history/undo.ts'

/** @deprecated Use `QueuePosition`. */
export type Place = QueuePosition

/** @deprecated Use `AcquireOptions`. */
export type ContestOptions = AcquireOptions

/** @deprecated Use `StoreWatchOptions`. */
export type WatchFrom = StoreWatchOptions

/** @deprecated Use `UndoResult`. */
export type Undone = UndoResult
