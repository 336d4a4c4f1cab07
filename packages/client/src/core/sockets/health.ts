/** What the health checks know about one member. Time is counted in their ticks. */
import { errorReason } from '@etcd-ts/api'
import { type CallOptions, Code, type Status } from '@etcd-ts/grpc/call'

/**
 * How long a check may take before the member is compared with the others. Lateness alone is no reason to leave it: if
 * the client's own network is slow, every member is late.
 */
const OVERDUE_TICKS = 2
/** How long a check may take before `onSilent` is called, even if no other member responds. */
const REPORT_TICKS = 8
/**
 * How long a member must be silent before idle streams leave it, and calls that cannot be repeated fail. Giving up
 * sooner would turn a short pause of a healthy member into writes with an unknown outcome.
 */
const LONG_SILENCE_TICKS = 7
/** A member that was silent is avoided until it has responded in time to this many checks in a row. A lossy link rarely does. */
const PROBATION_CHECKS = 4

/** A call that has been sent and has not ended. */
export interface CheckedCall {
  readonly options: CallOptions
  readonly awaitsResponse: boolean
  /** Whether its connection has used up its HTTP/2 stream IDs. */
  readonly isOnExhaustedConnection?: boolean
  giveUp(status: Status): void
}

/** A transport's connection to one member. */
export interface CheckedConnection {
  readonly authority: string
  /** Whether a check would be sent immediately. */
  readonly connected: boolean
  readonly connecting: boolean
  /** Changes whenever anything arrives. */
  readonly bytesRead: number
  readonly lastStatus?: Status | undefined
  openCalls(): readonly CheckedCall[]
}

/** A member's response to a check. Only the status NOT_SERVING is `notServing`. */
export type Report = 'serving' | 'notServing' | 'rejecting' | 'noLeader'

/** An error is a response too. One about the check itself, such as Unimplemented, says nothing against the member. */
export function reportOf({ code, message }: Status): Report {
  if (errorReason(message) === 'noLeader') return 'noLeader'
  return code === Code.Unavailable || code === Code.FailedPrecondition ? 'rejecting' : 'serving'
}

export class Health {
  readonly connection: CheckedConnection
  /** True from when another member has overtaken its check until it sends anything. */
  isSilent = false
  /** A check is in flight. It has no deadline: it ends when the member responds or the connection closes. */
  isChecking = false
  /** The result of the latest check. */
  report: Report | undefined
  /** Ticks for which calls have been open and nothing has arrived. */
  quietTicks = 0
  /** Ticks since the latest check was sent. */
  uncheckedTicks = 0
  /** For how many ticks each call has been awaiting a response. */
  waits = new Map<CheckedCall, number>()
  /** Whether another member has reported that it serves since this one reported that it has no leader. */
  isOvertaken = false
  /** How many checks in a row were sent after it had been overtaken, and still found no leader. */
  cutOffChecks = 0
  readonly #send: () => Promise<Report | undefined>
  /** Those of `quietTicks` that began with a check or a connection attempt in flight. */
  #unansweredTicks = 0
  /** The same, but summed over the silences of one probation. */
  #silentTicks = 0
  #probationChecks = 0
  #bytesRead = 0

  /** @param send sends a check; resolves to undefined if the connection fails, and never rejects */
  constructor(connection: CheckedConnection, send: () => Promise<Report | undefined>) {
    this.connection = connection
    this.#send = send
  }

  /** New calls go to the members with the lowest penalty, so some member is always used. */
  get penalty(): number {
    if (this.isSilent) return 3
    if (this.report !== undefined && this.report !== 'serving') return 2
    return this.#probationChecks > 0 ? 1 : 0
  }

  /** Whether a check or a connection attempt has gone unanswered for too long. */
  get isOverdue(): boolean {
    return this.#unansweredTicks >= OVERDUE_TICKS && this.connection.bytesRead === this.#bytesRead
  }

  /** True for one tick of each silence. */
  get isDueForReport(): boolean {
    return this.#unansweredTicks === REPORT_TICKS
  }

  /** Whether the member has been silent for about two seconds of the life of `call`. */
  isLongSilentFor(call: CheckedCall): boolean {
    const waitTicks = this.waits.get(call) ?? 0
    const ticks = call.awaitsResponse ? Math.min(waitTicks, this.#silentTicks) : this.quietTicks + 1
    return ticks >= LONG_SILENCE_TICKS
  }

  /** @returns whether anything is in flight */
  onTick(calls: readonly CheckedCall[]): boolean {
    const { connecting, bytesRead } = this.connection
    const before = this.waits
    this.waits = new Map()
    for (const call of calls) if (call.awaitsResponse) this.waits.set(call, (before.get(call) ?? 0) + 1)
    this.uncheckedTicks++
    const isBusy = calls.length > 0 || connecting || this.isChecking
    if (!isBusy || bytesRead !== this.#bytesRead) this.#reset()
    else {
      if (this.isChecking || (connecting && this.quietTicks > 0)) {
        this.#unansweredTicks++
        this.#silentTicks++
      }
      this.quietTicks++
    }
    return isBusy
  }

  onSilent(): void {
    this.isSilent = true
    this.#probationChecks = PROBATION_CHECKS
  }

  /** Sends a check and records its result. */
  async check(): Promise<void> {
    const wasOvertaken = this.isOvertaken
    this.isChecking = true
    this.uncheckedTicks = 0
    this.report = await this.#send()
    this.isChecking = false
    if (this.report !== 'noLeader') this.isOvertaken = false
    this.cutOffChecks = wasOvertaken && this.isOvertaken ? this.cutOffChecks + 1 : 0
    if (this.#probationChecks > 0)
      this.#probationChecks =
        this.uncheckedTicks < OVERDUE_TICKS ? this.#probationChecks - 1 : PROBATION_CHECKS
    this.#reset()
  }

  #reset(): void {
    this.#bytesRead = this.connection.bytesRead
    this.quietTicks = this.#unansweredTicks = 0
    if (this.#probationChecks === 0) this.#silentTicks = 0
    this.isSilent = false
  }
}
