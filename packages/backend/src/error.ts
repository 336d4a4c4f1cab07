import type { Bucket } from './buckets.ts'

/**
 * - `bboltFile`: the data file was written by etcd and must be imported
 * - `foreignFile`: the file has an unknown format or version
 * - `corruptFile`: the file has the right format, but is truncated or corrupt
 * - `openFailed`: the data file could not be opened for another reason; see `cause`
 * - `noAddressSpace`: the process has too little address space to map the data file
 * - `keyTooLong`, `emptyKey`: the key is invalid
 * - `writeFailed`: a commit failed, no later write will become durable, and the member must stop
 * - `transferFailed`: an export or import failed for another reason; see `cause`
 * - `replaced`: `install` replaced the rows before they could be exported
 * - `closed`: the backend or the export was closed
 */
export type BackendErrorReason =
  | 'bboltFile'
  | 'foreignFile'
  | 'corruptFile'
  | 'openFailed'
  | 'noAddressSpace'
  | 'keyTooLong'
  | 'emptyKey'
  | 'writeFailed'
  | 'transferFailed'
  | 'replaced'
  | 'closed'

export class BackendError extends Error {
  override readonly name = 'BackendError'
  readonly reason: BackendErrorReason
  /** Set if the cause is a row with a wrong checksum. */
  readonly row: CorruptRow | undefined
  /** Whether the backend has passed this corruption to `onCorrupt`. Otherwise nothing has logged it. */
  isReported = false

  constructor(
    reason: BackendErrorReason,
    message: string,
    options?: ErrorOptions & { readonly row?: CorruptRow | undefined },
  ) {
    super(message, options)
    this.reason = reason
    this.row = options?.row
  }
}

/** A row with a wrong checksum. Any of its bytes may be the wrong ones. */
export interface CorruptRow {
  readonly bucket: Bucket
  readonly key: Uint8Array
  /** The first bytes of the value. */
  readonly start: Uint8Array
}

const CORRUPT_BYTES_MAX = 1024

/** Copies what identifies a row. */
export function corruptRow(bucket: Bucket, key: Uint8Array, value: Uint8Array): CorruptRow {
  return { bucket, key: new Uint8Array(key), start: new Uint8Array(value.subarray(0, CORRUPT_BYTES_MAX)) }
}

export function corruptFile(path: string, what: string, row?: CorruptRow): BackendError {
  return new BackendError('corruptFile', `${path} is corrupt: ${what}`, { row })
}

/** Whether `error` says that a file is not, or is no longer, a valid data file. */
export function isCorruptFile(error: unknown): error is BackendError {
  return error instanceof BackendError && (error.reason === 'corruptFile' || error.reason === 'foreignFile')
}

/** Whether `error` is corruption of the live file that the backend's owner already knows of. */
export function isReportedCorruption(error: unknown): boolean {
  return error instanceof BackendError && error.isReported
}
