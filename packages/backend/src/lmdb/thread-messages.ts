/** The messages of the export worker, and the form in which any worker sends an error. */
import type { ExportFormat } from '../backend.ts'
import { BackendError, type BackendErrorReason, type CorruptRow } from '../error.ts'
import type { Head } from './file.ts'

/** Structured cloning would drop an error's `reason` and `code`. */
export interface SentError {
  readonly reason: BackendErrorReason
  readonly message: string
  readonly code?: string
  readonly row: CorruptRow | undefined
}

/** A data file whose commit `head` is pinned, and whose descriptor stays open, until the worker has exited. */
export interface PinnedFile {
  readonly path: string
  readonly descriptor: number
  readonly head: Head
}

export interface ExportTask {
  readonly file: PinnedFile
  readonly format: ExportFormat
  readonly isBackground: boolean
}

/** Sent by the worker, in this order; an error may come at any time. It sends only as many chunks as were requested. */
export type ExportMessage =
  | { readonly kind: 'ready'; readonly sizeBytes: number | undefined }
  | { readonly kind: 'chunk'; readonly bytes: Uint8Array }
  | { readonly kind: 'end' }
  | { readonly kind: 'error'; readonly error: SentError }

/** Sent to the worker: a request for more chunks, or `close` to stop. */
export type ExportRequest =
  | {
      readonly more: number
      /** The buffer of a consumed chunk, for reuse. */
      readonly spare?: ArrayBuffer
    }
  | 'close'

export function toSent(error: unknown): SentError {
  const message = error instanceof Error ? error.message : String(error)
  const reason = error instanceof BackendError ? error.reason : 'transferFailed'
  const code = error instanceof Error && 'code' in error ? { code: String(error.code) } : {}
  return { reason, message, ...code, row: error instanceof BackendError ? error.row : undefined }
}

export function fromSent({ reason, message, code, row }: SentError): BackendError {
  const cause = code === undefined ? undefined : Object.assign(new Error(message), { code })
  return new BackendError(reason, message, { cause, row })
}
