import { messageOf } from '@etcd-ts/platform'

/**
 * - `corrupt`: bytes that were certainly written are corrupt
 * - `missing`: a segment, a snapshot record or entries are absent
 * - `conflict`: the files are inconsistent, such as metadata of two members, a snapshot of another term, or a gap in
 *   the sequence
 * - `failed`: a read, write or sync failed; the WAL rejects all further calls
 * - `misuse`: the caller violated a precondition
 */
export type WalErrorReason = 'corrupt' | 'missing' | 'conflict' | 'failed' | 'misuse'

/** The WAL is unreadable, unwritable or corrupt. The message names the file and, where known, the offset. */
export class WalError extends Error {
  override readonly name = 'WalError'
  readonly reason: WalErrorReason

  constructor(reason: WalErrorReason, message: string, options?: ErrorOptions) {
    super(message, options)
    this.reason = reason
  }
}

/** Wraps an I/O error. The message ends with that of the cause, which names the system call and the file. */
export function diskFailure(what: string, cause: unknown): WalError {
  return new WalError('failed', `${what}: ${messageOf(cause)}`, { cause })
}

export function corruptAt(path: string, offset: number, evidence: string): WalError {
  return new WalError('corrupt', `wal: ${path}: offset ${offset}: corrupt: ${evidence}`)
}
