export { Barrier } from './barrier.ts'
export { type Borrowed, endLoan } from './borrowed.ts'
export { type Clock, type Timer, systemClock, TIMER_MS_MAX } from './clock.ts'
export { openCloseOnExec } from './close-on-exec.ts'
export { crc32c, crc32cOfView, reseedCrc32c } from './crc32c.ts'
export {
  DirectoryInUseError,
  type DirectoryLock,
  type Disk,
  type DiskFile,
  type DiskSpace,
  type FileLockKind,
  type FileStat,
  type OpenMode,
  type RetryWhileFull,
  errorCode,
  isDiskFull,
  removeFile,
  isSyncFailure,
  withPath,
} from './disk.ts'
export { temporaryDirectory, temporaryFile } from './temporary.ts'
export { makeDurableDirectory, renameDurably, writeDurably, writeDurablyNow } from './durable.ts'
export { directoryHolder, isLockFileName } from './disk-lock.ts'
export { disableCopyOnWrite, isOnBtrfs } from './disk-btrfs.ts'
export { announceReader, hasForeignLocks, hasReaders, hasRecordLocks } from './disk-kernel-lock.ts'
export { copyAccess, giveToOwnerOf } from './disk-owner.ts'
export { BulkFile } from './bulk-file.ts'
export { SystemDisk, systemDisk } from './disk-system.ts'
export { messageOf, systemTexts } from './error-texts.ts'
export { invariant } from './invariant.ts'
export { type Network, systemNetwork } from './network.ts'
export { DiskReadDetector, cacheTestOf, canReadAhead, diskReads, readAhead } from './page-cache.ts'
export { memoryLimitBytes, pageCacheBytes, processLimit } from './process-limit.ts'
export { programFiles } from './program-files.ts'
export { type Random, systemRandom } from './random.ts'
export { Condition } from './scheduler/condition.ts'
export { BYTES_PER_ROW, type Limits, ROWS_PER_STEP, type SchedulerOptions } from './scheduler/limits.ts'
export { type Priority, type RunOptions, Scheduler } from './scheduler/scheduler.ts'
export {
  type Recursion,
  type Task,
  type TaskSignal,
  type Wait,
  inSteps,
  resultOf,
  runToCompletion,
} from './scheduler/task.ts'
export {
  MemoryPressure,
  allocateShortLived,
  collectShortLivedBuffers,
  releaseMemoryPeriodically,
  shortLivedChunks,
} from './runtime/garbage-collection.ts'
export { latin1 } from './runtime/latin1.ts'
export { setV8Flags } from './runtime/v8-flags.ts'
export { SimClock } from './sim-clock.ts'
export { SortedMap } from './sorted-map.ts'
export { SortedRuns } from './sorted-runs.ts'
export { exitWithTrace, withSourcePositions } from './stack-trace.ts'
export { FileDecoder, TextError, decodeText, encodingOf } from './text.ts'
export { certificatesIn, chainOf, derIn, pemBlocksIn, privateKeyIn } from './tls-files.ts'
export type { FileCall } from './disk-sync-thread.ts'
export { HintFile } from './hint-file.ts'
export { makeMapPrivate } from './private-map.ts'
export { type SharedOutput, WITHOUT_WAITING, openSharedOutput, sharedOutputStream } from './shared-output.ts'
export { StreamSink, awaitsReader } from './stream-sink.ts'
export { sendUnixDatagram } from './unix-datagram.ts'
