import type { Socket } from 'node:net'
import type { CallContext } from '@etcd-ts/grpc'
import type { Clock } from '@etcd-ts/platform'
import { commonNameOf } from '../auth/common-name.ts'
import { type Requesters, addressOf } from '../auth/requesters.ts'
import type { LogRotation } from '../config/log-settings.ts'
import { RotatingFileSink } from '../log/rotating-file-sink.ts'

/** At most 1 GiB in total. */
const rotation: LogRotation = {
  sizeMegabytesMax: 64,
  ageDaysMax: 0,
  backupsMax: 15,
  localTime: false,
  compress: false,
}

/** The file named by `--audit-file`: one JSON object per line. */
export class AuditFile {
  readonly #sink: RotatingFileSink
  readonly #clock: Clock

  /** @throws ConfigError if the file cannot be opened */
  constructor(path: string, clock: Clock) {
    this.#sink = new RotatingFileSink(path, rotation, clock)
    this.#clock = clock
  }

  /** Appends a timestamped record. `fields` must not contain values, passwords or tokens. */
  write(fields: object): void {
    // oxlint-disable-next-line no-restricted-globals -- formats a time from the injected clock
    const time = new Date(this.#clock.wallMs()).toISOString()
    this.#sink.write(`${JSON.stringify({ time, ...fields })}\n`)
  }

  close(): void {
    this.#sink.close()
  }
}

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

/** Writes the user, origin and outcome of requests to the audit file. */
export class Audit {
  readonly #file: AuditFile
  readonly #requesters: Pick<Requesters, 'of'>
  readonly #users = new WeakMap<CallContext, string>()

  constructor(file: AuditFile, requesters: Pick<Requesters, 'of'>) {
    this.#file = file
    this.#requesters = requesters
  }

  /**
   * Resolves the user before the call runs, because the call may invalidate its own token or disable authentication.
   */
  identify(call: CallContext): void {
    const user = this.#userOf(call)
    if (user !== undefined) this.#users.set(call, user)
  }

  /** @param origin must be captured while the client is still connected */
  writeCall(call: CallContext, end: AuditedEnd, origin = originOfCall(call)): void {
    this.write(this.#users.get(call) ?? this.#userOf(call), origin, end)
  }

  write(user: string | undefined, { certificate, address }: Origin, end: AuditedEnd): void {
    this.#file.write({ user, certificate, address, ...end })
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
