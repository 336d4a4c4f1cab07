import { ApiError, type ErrorReason } from '@etcd-ts/api'
import { Code, GrpcError } from '@etcd-ts/grpc/call'
import { RpcError } from '../errors.ts'
import type { Entry, Missing } from './entry.ts'

/**
 * Why a call failed: the name of the error in etcd's own table (`compacted`, `permissionDenied`, `noSpace`, ...); of the
 * gRPC status where etcd has no error (`unavailable`, `unimplemented`, ...); or what this client found out itself:
 * `conflict` (a key had changed), `lost` (a lease, lock or leadership is not ours any more), `invalidValue` (a codec refused a value),
 * `closed` (the client was closed).
 */
export type Reason =
  ErrorReason | Uncapitalize<keyof typeof Code> | 'conflict' | 'lost' | 'invalidValue' | 'closed'

/** `failed`: nothing was changed. `unknown`: the change may have been made, or may still be. */
export type Outcome = 'failed' | 'unknown'

/** What an error says beside its text. */
export interface EtcdErrorOptions {
  /** Default: FailedPrecondition. */
  readonly code?: number
  readonly endpoint?: string | undefined
  /** Default: `failed`. */
  readonly outcome?: Outcome
  /** What lies behind it: a signal's reason, what a codec has thrown. */
  readonly cause?: unknown
}

/** Any failure of a call. Tell them apart by `reason`; the text may change. */
export class EtcdError extends Error {
  override readonly name: string = 'EtcdError'
  /** The name of the error: `permissionDenied`, `compacted`, `unavailable`, `conflict`, ... */
  readonly reason: Reason
  /** gRPC status code. */
  readonly code: number
  /** Host and port of the member that the call went to, where it got to one. */
  readonly endpoint: string | undefined
  /** What became of the change that was asked for; a call that only reads has always `failed`. */
  readonly outcome: Outcome

  /** Also matches errors from a second installed copy of the client, such as `@etcd-ts/client` next to `etcd-ts/testing`. */
  static override [Symbol.hasInstance](error: unknown): error is EtcdError {
    return super[Symbol.hasInstance](error) || isNamed(error, 'EtcdError') || isNamed(error, 'ConflictError')
  }

  constructor(
    reason: Reason,
    message: string,
    { code = Code.FailedPrecondition, endpoint, outcome = 'failed', cause }: EtcdErrorOptions = {},
  ) {
    super(message, cause === undefined ? undefined : { cause })
    this.reason = reason
    this.code = code
    this.endpoint = endpoint
    this.outcome = outcome
  }
}

/**
 * The same failure, after an attempt of which nobody knows what became. It is no method, because a bundler renames a class that names
 * itself, and people would read `_EtcdError` above their stack traces.
 */
export function withUnknownOutcome({ reason, message, code, endpoint, cause }: EtcdError): EtcdError {
  return new EtcdError(reason, message, { code, endpoint, outcome: 'unknown', cause })
}

/** The key has changed since the revision that `ifRevision` names, or was there and should not be. Nothing was changed. */
export class ConflictError extends EtcdError {
  override readonly name = 'ConflictError'
  /** What is there instead: with a `revision` that another attempt can name. */
  readonly current: Entry<unknown> | Missing

  /** Errors of another copy of this module count, too. */
  static override [Symbol.hasInstance](error: unknown): error is ConflictError {
    return isNamed(error, 'ConflictError')
  }

  constructor(current: Entry<unknown> | Missing) {
    const found = current.revision === 0 ? 'does not exist' : `was changed at revision ${current.revision}`
    super('conflict', `conflict: ${JSON.stringify(current.key)} ${found}`)
    this.current = current
  }
}

function isNamed(error: unknown, name: string): boolean {
  return error instanceof Error && error.name === name && 'outcome' in error
}

/** The name of a status that is none of etcd's own errors. */
const statusReasons: ReadonlyMap<number, Reason> = new Map(
  Object.entries(Code).map(([name, code]) => [code, (name[0]!.toLowerCase() + name.slice(1)) as Reason]),
)

/** Statuses with which a member refuses a change before it has made any of it. */
const REJECTION_CODES: ReadonlySet<number> = new Set([
  Code.InvalidArgument,
  Code.NotFound,
  Code.AlreadyExists,
  Code.PermissionDenied,
  Code.ResourceExhausted,
  Code.FailedPrecondition,
  Code.OutOfRange,
  Code.Unimplemented,
  Code.DataLoss,
  Code.Unauthenticated,
])

/** The same for errors whose status says less. */
const REJECTION_REASONS: ReadonlySet<Reason> = new Set([
  'noLeader',
  'notCapable',
  'notSupportedForLearner',
  'unhealthy',
  'requestTooLarge',
  'tooManyRequests',
  'proposalDropped',
])

/**
 * Why a call of the core has failed.
 *
 * @param changes whether the call was to change something
 * @param signal of the call
 */
export function errorOf(error: unknown, changes: boolean, signal: AbortSignal | undefined): EtcdError {
  if (!(error instanceof ApiError || error instanceof RpcError)) {
    const outcome = changes ? 'unknown' : 'failed'
    const message = error instanceof Error ? error.message : String(error)
    return new EtcdError('internal', message, { code: Code.Internal, outcome, cause: error })
  }
  const { code } = error
  const reason = error instanceof ApiError ? error.reason : (statusReasons.get(code) ?? 'unknown')
  const outcome = changes && !isRejection(error, reason) ? 'unknown' : 'failed'
  // The core's error says nothing that is not said here.
  const cause: unknown = reason === 'contextCanceled' ? signal?.reason : undefined
  const endpoint = error.cause instanceof GrpcError ? error.cause.authority : undefined
  return new EtcdError(reason, textOf(error), { code, endpoint, outcome, cause })
}

function isRejection({ code, cause }: ApiError | RpcError, reason: Reason): boolean {
  // Given up before anything was sent, or while waiting to send it again after a refusal.
  if (!(cause instanceof GrpcError) || cause.unprocessed) return true
  // A member that runs out of space may say so after it has made the change.
  return (REJECTION_CODES.has(code) && reason !== 'noSpace') || REJECTION_REASONS.has(reason)
}

function textOf(error: ApiError | RpcError): string {
  if (error instanceof RpcError) return error.detail
  const detail = error.cause instanceof Error ? error.cause.message : ''
  switch (error.reason) {
    case 'contextCanceled':
      return 'the call was aborted'
    case 'contextDeadlineExceeded': {
      // The core's words, which are those of etcd's own clients.
      const [, reason] = /last connection error: (.+)$/s.exec(detail) ?? []
      return reason === undefined ? 'no answer in time' : `no member could be reached in time: ${reason}`
    }
    default:
      return error.message
  }
}
