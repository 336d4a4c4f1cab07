export {
  type Backend,
  type BboltExport,
  type DatabaseExport,
  type DefragmentStep,
  type ExportFormat,
  KEY_BYTES_MAX,
  LONG_KEY_BYTES_MAX,
  type DeferredTombstones,
  type PageCache,
  type Row,
  type RowCursor,
  type RowEditor,
  type RowReader,
  type RowSlot,
  type RowVisitor,
  type StoredRow,
  type KnownChecksum,
} from './backend.ts'
export { type BackendImporter, BboltRows, type ImportProgress, type Imported } from './bbolt/import.ts'
export { checkRoomForThreads } from './lmdb/addon-thread.ts'
export { isBbolt } from './bbolt/format.ts'
export { importBbolt, rebuildDataFile, rewriteRows } from './lmdb/rewrite-thread.ts'
export { removeDatabase, replaceDatabase, writeDatabase } from './lmdb/replace-database.ts'
export { importRows } from './row-stream-import.ts'
export { BboltEditor } from './bbolt/editor.ts'
export { BboltReader } from './bbolt/reader.ts'
export { type Bucket, bucketNames } from './buckets.ts'
export { BufferedBackend, type BufferedBackendOptions } from './buffered-backend.ts'
export { type ConsistentIndex, readConsistentIndex, writeConsistentIndex } from './consistent-index.ts'
export { BackendError, type CorruptRow, isCorruptFile, isReportedCorruption } from './error.ts'
export { checkPages } from './lmdb/check.ts'
export { type DataFile, openDataFile } from './lmdb/reader.ts'
export { type LmdbBackendOptions, openLmdbBackend } from './lmdb/store.ts'
export { REMOVED, type RowBatch } from './row-batch.ts'
export { rowBytes } from './row-bytes.ts'
export type { RowStore, StoreReader, StoreReplacement, StoreSnapshot } from './row-store.ts'
export { LOST_BYTES_MAX, type Loss, type Patches, findLosses, patchFor, readGaps } from './lmdb/salvage.ts'
