import type { Socket } from 'node:net'
import type { CallContext } from '@etcd-ts/grpc'
import type { Clock } from '@etcd-ts/platform'
import { commonNameOf } from '../auth/common-name.ts'
import { type Requesters, addressOf } from '../auth/requesters.ts'
import type { LogRotation } from '../config/log-settings.ts'
import { RotatingFileSink } from '../log/rotating-file-sink.ts'

/** 1 GiB in all. */
const rotation: LogRotation = {
  sizeMegabytesMax: 64,
  ageDaysMax: 0,
  backupsMax: 15,
  localTime: false,
  compress: false,
}

/** The file of `--audit-file`, with one JSON object a line. */
export class AuditFile {
  readonly #sink: RotatingFileSink
  readonly #clock: Clock

  /** @throws ConfigError if the file cannot be opened */
  constructor(path: string, clock: Clock) {
    this.#sink = new RotatingFileSink(path, rotation, clock)
    this.#clock = clock
  }

  /** Writes a line with the time and `fields`, which must not have values, passwords or tokens. */
  write(fields: object): void {
    // oxlint-disable-next-line no-restricted-globals -- formats a time that the clock gave
    const time = new Date(this.#clock.wallMs()).toISOString()
    this.#sink.write(`${JSON.stringify({ time, ...fields })}\n`)
  }

  close(): void {
    this.#sink.close()
  }
}

/** Where a request comes from. */
export interface Origin {
  /** The common name of the client's certificate. */
  readonly certificate: string | undefined
  readonly address: string | undefined
}

/** What became of a request. */
export interface AuditedEnd {
  /** The name of the call, such as `Put`, or the method of HTTP. */
  readonly method: string
  /** The request without values, passwords and tokens. */
  readonly request: object
  /** Which operations of a transaction ran: those for success, or those for failure. */
  readonly succeeded?: boolean | undefined
  /** The revision of the store after a change. */
  readonly revision?: number | undefined
  /** False if there was nothing to change, so that an earlier call made the revision. */
  readonly changed?: false
  /** The same for API 2. */
  readonly index?: number | undefined
  /** `ok`, or the error that the client gets. */
  readonly result: string
}

/** Writes who has made a request, and what became of it, into the audit file. */
export class Audit {
  readonly #file: AuditFile
  readonly #requesters: Pick<Requesters, 'of'>
  readonly #users = new WeakMap<CallContext, string>()

  constructor(file: AuditFile, requesters: Pick<Requesters, 'of'>) {
    this.#file = file
    this.#requesters = requesters
  }

  /** Remembers who makes a call. What it does may end his token, or turn authentication off. */
  identify(call: CallContext): void {
    const user = this.#userOf(call)
    if (user !== undefined) this.#users.set(call, user)
  }

  /** @param origin has to be asked for before the client can leave */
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
      return undefined // the result tells why nobody is known
    }
  }
}

export function originOf(socket: Socket): Origin {
  return { certificate: commonNameOf(socket) || undefined, address: socket.remoteAddress }
}

export function originOfCall(call: CallContext): Origin {
  return { certificate: commonNameOf(call.socket) || undefined, address: addressOf(call) }
}
