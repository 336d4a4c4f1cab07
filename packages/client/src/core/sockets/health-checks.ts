/**
 * Detects a member that has fallen silent, such as a paused process or a black-holed connection.
 *
 * A connection that has open calls but receives nothing gets a gRPC health check. An HTTP/2 ping would not do, because
 * members close connections that ping more than once in 5 s. Any bytes from the member are a sign of life, so a slow
 * request never counts against it.
 *
 * A member is silent only by comparison: another one has responded to a check that was sent half a second later. That
 * rules out the causes that failover cannot cure, such as high latency, a stalled event loop or a single endpoint.
 */
import { healthpb } from '@etcd-ts/api'
import { Code, type GrpcClient, MetadataList } from '@etcd-ts/grpc'
import type { Clock, Timer } from '../clock.ts'
import type { Log } from '../log.ts'

/** Time is counted in ticks of one timer, so that a stall of this process counts as one tick at most. */
const TICK_MS = 250
/** How long a connection may be quiet before it is checked, if its calls expect no response, such as idle watches. */
const IDLE_TICKS = 4
/** How long a check may take before the other members are checked too. */
const OVERDUE_TICKS = 2
/** How long a check may take before `onSilent` is called, even if no other member responds. */
const REPORT_TICKS = 8

/** Needs no token. With `hasleader`, the response also tells whether the member has a leader. */
const CHECK_OPTIONS = { metadata: MetadataList.from({ hasleader: 'true' }) }

/** What is known about the member behind one connection. */
export class Health {
  readonly client: GrpcClient
  /** True from when another member has overtaken its check until it sends anything. */
  isSilent = false
  /** A check is in flight. It has no deadline: it ends when the member responds or the connection closes. */
  isChecking = false
  /** Ticks for which calls have been open and nothing has arrived. */
  quietTicks = 0
  /** Those of `quietTicks` that began with a check or a connection attempt in flight. */
  #unansweredTicks = 0
  #bytesRead = 0

  constructor(client: GrpcClient) {
    this.client = client
  }

  /** Whether a check or a connection attempt has gone unanswered for too long. */
  get isOverdue(): boolean {
    return this.#unansweredTicks >= OVERDUE_TICKS && this.client.bytesRead === this.#bytesRead
  }

  /** True for one tick of each silence. */
  get isDueForReport(): boolean {
    return this.#unansweredTicks === REPORT_TICKS
  }

  /** @param isBusy whether calls are open or a connection attempt is in flight */
  onTick(isBusy: boolean): void {
    if (!isBusy || this.client.bytesRead !== this.#bytesRead) {
      this.reset()
      return
    }
    if (this.isChecking || (this.client.connecting && this.quietTicks > 0)) this.#unansweredTicks++
    this.quietTicks++
  }

  reset(): void {
    this.#bytesRead = this.client.bytesRead
    this.quietTicks = this.#unansweredTicks = 0
    this.isSilent = false
  }
}

export interface HealthChecksOptions {
  readonly clock: Clock
  readonly log: Log
  /** The current members. */
  readonly members: () => readonly Health[]
  /** Dials the members that are disconnected. */
  readonly dial: () => void
}

/** Checks the members of one balancer, and takes the movable calls away from those that are silent. */
export class HealthChecks {
  readonly #options: HealthChecksOptions
  #timer: Timer | undefined

  constructor(options: HealthChecksOptions) {
    this.#options = options
  }

  /** Called before each call and connection attempt. The timer runs until none is left. */
  start(): void {
    this.#timer ??= this.#options.clock.setTimer(TICK_MS, () => this.#tick())
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #tick(): void {
    this.#timer = undefined
    const members = this.#options.members()
    const suspects: Health[] = []
    for (const member of members) {
      const calls = member.client.openCalls()
      const isBusy = calls.length > 0 || member.client.connecting
      if (isBusy) this.start()
      member.onTick(isBusy)
      if (member.quietTicks === 0 || !member.client.connected) continue
      if (member.quietTicks >= IDLE_TICKS || calls.some((call) => call.awaitsResponse))
        this.#check(member, [])
      if (member.isDueForReport) for (const call of calls) call.options.onSilent?.()
      if (member.isOverdue && (!member.isSilent || calls.some((call) => call.options.movable === true)))
        suspects.push(member)
    }
    if (suspects.length === 0) return
    this.#options.dial()
    for (const member of members) this.#check(member, suspects)
  }

  /** @param suspects are silent if they are still overdue when `member` responds */
  #check(member: Health, suspects: readonly Health[]): void {
    const { client } = member
    if (member.isChecking || !client.connected) return
    member.isChecking = true
    // An error from the member is a response too.
    const onEnd = (): void => {
      member.isChecking = false
      member.reset()
      if (client.connected)
        for (const suspect of suspects) if (suspect.isOverdue) leave(suspect, this.#options.log)
    }
    client.unary(healthpb.HealthService.Check.path, new Uint8Array(), CHECK_OPTIONS).then(onEnd, onEnd)
  }
}

/** The connection stays open, because the member may yet respond to the writes that it has been sent. */
function leave(member: Health, log: Log): void {
  if (!member.isSilent) log.event('warn', `${member.client.authority} does not respond; failing over`)
  member.isSilent = true
  const status = { code: Code.Unavailable, message: `no response from ${member.client.authority}` }
  for (const call of member.client.openCalls()) if (call.options.movable === true) call.giveUp(status)
}
