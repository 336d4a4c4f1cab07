export { checkDeleteRange, checkPut, checkRange, checkTxn } from './write/checks.ts'
export { type PairSink, type RangeEnding, hasFilter, isInKeyOrder } from './read/range.ts'
export type { KeyRange } from './index/leaf-ranges.ts'
export { type PrefixRule, patternOf } from './index/prefix-rules.ts'
export type { PrefixAccount } from './index/prefix-usage.ts'
export type { LeaseIndex } from './lease-index.ts'
export { PackedPairs } from './rows/packed-pairs.ts'
export { isTombstoneKey } from './rows/revision-key.ts'
export type {
  Change,
  DeleteRangeResult,
  HashKvResult,
  DeferredRead,
  OperationResult,
  Pairs,
  PutResult,
  RangeResult,
  TxnResult,
} from './results.ts'
export { DamagedRowsError } from './maintenance/restore.ts'
export { MvccStore } from './store.ts'
export type { Compacted, MvccStoreOptions } from './store-options.ts'
export {
  describeRow,
  hashStoredHistory,
  newestRevision,
  revisionOf,
  rowOfChange,
  skipTo,
  storeRevision,
} from './maintenance/stored-history.ts'
export { isReadOnlyTxn } from './write/txn.ts'
export { BATCH_HEAD_BYTES, type BatchPart, type WatchBatch, Wants } from './watch/event.ts'
export { WatchHub } from './watch/watch-hub.ts'
export { WatchReceiver, Watcher } from './watch/watcher.ts'
