import { ApiError, type ErrorReason, outcomeOf, statusTable } from '@etcd-ts/api'
import { Code, GrpcError } from '@etcd-ts/grpc/call'
import { RpcError } from '../core/errors.ts'
import type { UnavailableEndpoint } from '../core/sockets/endpoint-problem.ts'
import type { Entry, Missing } from './entry.ts'

/**
 * The cause of an `EtcdError`. It is one of:
 *
 * - the name of an etcd error, such as `compacted`, `permissionDenied` or `noSpace`;
 * - the name of the gRPC status, such as `unavailable`, if etcd has no specific error;
 * - `unavailable` or `noLeader` instead of `contextDeadlineExceeded` if no endpoint could serve the call in time;
 * - `prefixQuotaExceeded`: the write does not fit into the limit that `--quota-prefix-bytes` sets for its prefix;
 * - `conflict`: the key did not have the revision in `ifRevision`;
 * - `lost`: a lease, lock or leadership is no longer held;
 * - `invalidValue`: a codec rejected a value;
 * - `closed`: the client was closed.
 */
export type Reason =
  | ErrorReason
  | Uncapitalize<keyof typeof Code>
  | 'prefixQuotaExceeded'
  | 'conflict'
  | 'lost'
  | 'invalidValue'
  | 'closed'

/** `failed`: the request had no effect. `unknown`: the write may have been applied, or may still be. */
export type Outcome = 'failed' | 'unknown'

/** The optional fields of a new `EtcdError`. */
export interface EtcdErrorOptions {
  /** Default: FailedPrecondition. */
  readonly code?: number
  readonly endpoint?: string | undefined
  /** Default: `failed`. */
  readonly outcome?: Outcome
  /** The underlying cause, such as an abort reason or a codec's error. */
  readonly cause?: unknown
  /** Default: none. */
  readonly unavailable?: readonly UnavailableEndpoint[]
}

/** The error of every failed call of `Etcd`. Match on `reason`; the message may change. */
export class EtcdError extends Error {
  override readonly name: string = 'EtcdError'
  /** The cause, such as `permissionDenied`, `compacted`, `unavailable` or `conflict`. */
  readonly reason: Reason
  /** The gRPC status code. */
  readonly code: number
  /** The `host:port` of the member that received the request; undefined if it reached none. */
  readonly endpoint: string | undefined
  /** Whether the write may have been applied. Always `failed` for reads. */
  readonly outcome: Outcome
  /** After a timeout, cancellation or connection error: the endpoints that could not serve requests, and why. */
  readonly unavailable: readonly UnavailableEndpoint[]

  /** Also matches errors from a second installed copy of the client, such as `@etcd-ts/client` next to `etcd-ts/testing`. */
  static override [Symbol.hasInstance](error: unknown): error is EtcdError {
    return super[Symbol.hasInstance](error) || isNamed(error, 'EtcdError') || isNamed(error, 'ConflictError')
  }

  constructor(
    reason: Reason,
    message: string,
    {
      code = Code.FailedPrecondition,
      endpoint,
      outcome = 'failed',
      cause,
      unavailable = [],
    }: EtcdErrorOptions = {},
  ) {
    super(message, cause === undefined ? undefined : { cause })
    this.reason = reason
    this.code = code
    this.endpoint = endpoint
    this.outcome = outcome
    this.unavailable = unavailable
  }

  /** For `JSON.stringify`: the error's fields, including `message`. */
  toJSON(): object {
    return Object.assign({ message: this.message }, this)
  }
}

/**
 * Copies an error with the outcome `unknown`. Not a method: esbuild renames a class that refers to itself, and stack
 * traces would show `_EtcdError`.
 */
export function withUnknownOutcome({
  reason,
  message,
  code,
  endpoint,
  cause,
  unavailable,
}: EtcdError): EtcdError {
  return new EtcdError(reason, message, { code, endpoint, outcome: 'unknown', cause, unavailable })
}

/** Thrown when `ifRevision` does not match the key's revision. Nothing was written. */
export class ConflictError extends EtcdError {
  override readonly name = 'ConflictError'
  /** The key's current state. Its `revision` can be passed to the next attempt. */
  readonly current: Entry<unknown> | Missing

  /** Also matches errors from a second installed copy of the client. */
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

/** Reasons for the gRPC statuses that are not etcd errors. */
const statusReasons: ReadonlyMap<number, Reason> = new Map(
  Object.entries(Code).map(([name, code]) => [code, (name[0]!.toLowerCase() + name.slice(1)) as Reason]),
)

/**
 * Converts an error of the low-level client and determines its outcome.
 *
 * @param changes whether the call was a write
 */
export function errorOf(error: unknown, changes: boolean, signal: AbortSignal | undefined): EtcdError {
  if (!(error instanceof ApiError || error instanceof RpcError)) {
    const outcome = changes ? 'unknown' : 'failed'
    const message = error instanceof Error ? error.message : String(error)
    return new EtcdError('internal', message, { code: Code.Internal, outcome, cause: error })
  }
  const { code } = error
  const reason = reasonOf(error)
  const outcome = changes && !isRejection(error) ? 'unknown' : 'failed'
  // The low-level error adds no information, so it is not kept as the cause.
  const cause: unknown = reason === 'contextCanceled' ? signal?.reason : undefined
  const endpoint = error.cause instanceof GrpcError ? error.cause.authority : undefined
  return new EtcdError(reason, textOf(error), { code, endpoint, outcome, cause })
}

function reasonOf(error: ApiError | RpcError): Reason {
  if (error instanceof ApiError) return error.reason
  if (error.detail.startsWith(statusTable.prefixQuotaExceeded.text)) return 'prefixQuotaExceeded'
  return statusReasons.get(error.code) ?? 'unknown'
}

function isRejection({ cause }: ApiError | RpcError): boolean {
  // Without a status from a member, the call ended before it was sent or while backing off after a rejection.
  if (!(cause instanceof GrpcError) || cause.unprocessed) return true
  return !cause.isLocal && outcomeOf(cause) === 'failed'
}

function textOf(error: ApiError | RpcError): string {
  if (error instanceof RpcError) return error.detail
  const detail = error.cause instanceof Error ? error.cause.message : ''
  switch (error.reason) {
    case 'contextCanceled':
      return 'the call was aborted'
    case 'contextDeadlineExceeded': {
      // The balancer's message has the format of etcd's Go client.
      const [, reason] = /last connection error: (.+)$/s.exec(detail) ?? []
      return reason === undefined
        ? 'timed out waiting for a response'
        : `timed out connecting to the cluster: ${reason}`
    }
    default:
      return error.message
  }
}
