/** The messages between the thread that exports and the thread that has started it, and the errors of all threads. */
import { BackendError, type BackendErrorReason } from '../error.ts'

/** An error on its way from one thread to another. */
export interface SentError {
  readonly reason: BackendErrorReason
  readonly message: string
  /** The system's name of the reason, such as `ENOSPC`. */
  readonly code?: string
}

/** Sent by the exporting thread, in this order. It sends as many chunks as it was asked for. An error can come at any time. */
export type ExportMessage =
  | { readonly kind: 'pinned' }
  | { readonly kind: 'measured'; readonly sizeBytes: number }
  | { readonly kind: 'chunk'; readonly bytes: Uint8Array }
  | { readonly kind: 'end' }
  | { readonly kind: 'error'; readonly error: SentError }

/** Sent to the exporting thread: a request for more chunks, or `close` when the reader needs no more. */
export type ExportRequest =
  | {
      readonly more: number
      /** The memory of a chunk that has been read. */
      readonly spare?: ArrayBuffer
    }
  | 'close'

export function toSent(error: unknown): SentError {
  const message = error instanceof Error ? error.message : String(error)
  const reason = error instanceof BackendError ? error.reason : 'transferFailed'
  const code = error instanceof Error && 'code' in error ? { code: String(error.code) } : {}
  return { reason, message, ...code }
}

export function fromSent({ reason, message, code }: SentError): BackendError {
  const cause = code === undefined ? undefined : Object.assign(new Error(message), { code })
  return new BackendError(reason, message, { cause })
}
