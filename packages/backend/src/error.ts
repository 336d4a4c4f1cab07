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

  constructor(reason: BackendErrorReason, message: string, options?: ErrorOptions) {
    super(message, options)
    this.reason = reason
  }
}
