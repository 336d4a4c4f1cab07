import type { Socket } from 'node:net'
import type { CallContext, ResponseBudget } from '@etcd-ts/grpc'
import { commonNameOf } from '../auth/common-name.ts'
import { type Requesters, addressOf } from '../auth/requesters.ts'
import type { AuditFile } from './audit-file.ts'

/** The error for a write that is rejected while `Audit.isBlocked`. */
export const AUDIT_BLOCKED = 'etcdserver: the audit log cannot be written; the request was not applied'

export interface Origin {
  /** Common name of the client certificate. */
  readonly certificate: string | undefined
  readonly address: string | undefined
}

export interface AuditedEnd {
  /** The gRPC method, such as `Put`, or the HTTP method. */
  readonly method: string
  /** The request with values, passwords and tokens removed. */
  readonly request: object
  /** For a transaction: whether the success branch ran. */
  readonly succeeded?: boolean | undefined
  /** Store revision after the write. */
  readonly revision?: number | undefined
  /** Set to false if the request was a no-op, in which case `revision` belongs to an earlier write. */
  readonly changed?: false
  /** For the v2 API: the store index after the write. */
  readonly index?: number | undefined
  /** `ok`, or the error returned to the client. */
  readonly result: string
}

/** A stream that can delay its output until a record has been written. */
export interface HeldStream {
  holdUntil(written: Promise<unknown>): void
}

/** Writes the user, origin and outcome of requests to the audit file. */
export class Audit {
  /** Counts the responses that wait for their records. */
  readonly responseBudget: ResponseBudget
  readonly #file: AuditFile
  readonly #requesters: Pick<Requesters, 'of'>
  readonly #users = new WeakMap<CallContext, string>()

  constructor(file: AuditFile, requesters: Pick<Requesters, 'of'>, responseBudget: ResponseBudget) {
    this.responseBudget = responseBudget
    this.#file = file
    this.#requesters = requesters
  }

  /** See `AuditFile.isBlocked`. */
  get isBlocked(): boolean {
    return this.#file.isBlocked
  }

  /** See `AuditFile.written`. A write must not be acknowledged unless this has resolved to true. */
  written(): Promise<boolean> {
    return this.#file.written()
  }

  /**
   * Resolves the user before the call runs, because the call may invalidate its own token or disable authentication.
   */
  identify(call: CallContext): void {
    const user = this.#userOf(call)
    if (user !== undefined) this.#users.set(call, user)
  }

  /** @param origin must be captured while the client is still connected */
  writeCall(
    call: CallContext & Partial<HeldStream>,
    end: AuditedEnd,
    origin = originOfCall(call),
    isChange = false,
  ): void {
    this.write(this.#users.get(call) ?? this.#userOf(call), origin, end, isChange)
    call.holdUntil?.(this.written())
  }

  write(
    user: string | undefined,
    { certificate, address }: Origin,
    end: AuditedEnd,
    isChange: boolean,
  ): void {
    this.#file.write({ user, certificate, address, ...end }, isChange)
  }

  #userOf(call: CallContext): string | undefined {
    try {
      return this.#requesters.of(call)?.user
    } catch {
      return undefined // the record's result holds the authentication error
    }
  }
}

export function originOf(socket: Socket): Origin {
  return { certificate: commonNameOf(socket) || undefined, address: socket.remoteAddress }
}

export function originOfCall(call: CallContext): Origin {
  return { certificate: commonNameOf(call.socket) || undefined, address: addressOf(call) }
}
