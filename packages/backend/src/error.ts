/**
 * The kind of error, for the caller:
 * - `bboltFile`: etcd itself made the data file (bbolt); it has to be imported, not opened
 * - `foreignFile`: the file has another format, or another version of it
 * - `damagedFile`: the file has the right format, but is incomplete or contradicts itself
 * - `openFailed`: the data file could not be opened for another reason, which is the `cause`
 * - `noAddressSpace`: the process has too little address space to map the data file
 * - `keyTooLong`, `emptyKey`: a backend does not accept a row with this key
 * - `writeFailed`: a commit failed; no later write will ever be durable, and the member has to stop
 * - `transferFailed`: an export or import failed for another reason, which is the `cause`
 * - `replaced`: the rows have been replaced before they could be exported
 * - `closed`: the backend was closed
 */
export type BackendErrorReason =
  | 'bboltFile'
  | 'foreignFile'
  | 'damagedFile'
  | 'openFailed'
  | 'noAddressSpace'
  | 'keyTooLong'
  | 'emptyKey'
  | 'writeFailed'
  | 'transferFailed'
  | 'replaced'
  | 'closed'

/** The backend could not do what it was asked to. `reason` says why. */
export class BackendError extends Error {
  override readonly name = 'BackendError'
  readonly reason: BackendErrorReason

  constructor(reason: BackendErrorReason, message: string, options?: ErrorOptions) {
    super(message, options)
    this.reason = reason
  }
}
