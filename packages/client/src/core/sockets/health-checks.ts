/**
 * Takes calls away from a member that makes no progress. An HTTP/2 ping would not do as a check, because members close
 * connections that ping more than once in 5 s.
 *
 * A member is judged only by comparison with another one. That rules out the causes that failover cannot cure, such as
 * high latency, a stalled event loop, an election or a single endpoint. It is
 *
 * - silent, like a paused process, if another one has responded to a check that was sent half a second later. Any bytes
 *   are a sign of life, so a slow request never counts against it;
 * - cut off if it has no leader both before and after another one has reported that it serves.
 *
 * A member that reports NOT_SERVING is avoided. If another one serves after that, each call decides whether to leave.
 */
import { Code, MetadataList } from '@etcd-ts/grpc/call'
import type { Clock, Timer } from '../clock.ts'
import type { Log } from '../log.ts'
import { MOVED } from '../moving.ts'
import type { CheckedCall, Health } from './health.ts'

/** Time is counted in ticks of one timer, so that a stall of this process counts as one tick at most. */
const TICK_MS = 250
/** How long a connection may be quiet before it is checked, if its calls expect no response, such as idle watches. */
const IDLE_TICKS = 4
/**
 * The interval of checks if there is a choice of members. A member that is cut off from its peers may keep sending, so
 * checking only quiet connections would leave watches on it. It needs up to 2 s to notice, to which this interval adds.
 */
const ROUTINE_TICKS = 2
/**
 * Once a call has waited this long, the other members are checked too. The cause may be one of them, such as a paused
 * leader, and the retry could otherwise be sent to that very member.
 */
const SLOW_TICKS = 3
/** How many checks must find a member cut off before its writes fail. Other calls move after the first. */
const CUT_OFF_CHECKS = 2

/** With `hasleader`, the response also tells whether the member has a leader. */
export const CHECK_OPTIONS = { metadata: MetadataList.from({ hasleader: 'true' }) }

export interface HealthChecksOptions {
  readonly clock: Clock
  readonly log?: Log | undefined
  /** The current members. */
  readonly members: () => readonly Health[]
  /** Dials the members that are disconnected. */
  readonly dial?: () => void
  /** Called before calls are taken away from a member. */
  readonly onLeave?: (member: Health) => void
}

/** Checks the members of one transport. */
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
    const hasChoice = members.length > 1
    const suspects: Health[] = []
    const due: Health[] = []
    let comparesAll = false
    for (const member of members) {
      const calls = callsOf(member)
      if (member.onTick(calls)) this.start()
      // Streams may outlive the connection's ability to take new calls, and their checks then need another one.
      if (calls.length > 0 && !member.connection.connected) this.#options.dial?.()
      if (member.isDueForReport) for (const call of calls) call.options.onSilent?.()
      if (member.isChecking && member.isOverdue && (!member.isSilent || calls.length > 0))
        suspects.push(member)
      if (isQuiet(member) || (hasChoice && isRoutineDue(member, calls))) due.push(member)
      comparesAll ||= hasChoice && !member.isChecking && isHoldingUp(member, calls)
    }
    if (comparesAll || suspects.length > 0) this.#checkAll(members, suspects)
    else for (const member of due) void this.#check(member, [])
  }

  #checkAll(members: readonly Health[], suspects: readonly Health[]): void {
    this.#options.dial?.()
    for (const member of members) void this.#check(member, suspects)
  }

  /** @param suspects are silent if they are still overdue when `member` responds */
  async #check(member: Health, suspects: readonly Health[]): Promise<void> {
    if (member.isChecking || !member.connection.connected) return
    const before = member.report
    const notServing = this.#options.members().filter(isNotServing)
    await member.check()
    const { report } = member
    if (report === undefined) return
    for (const suspect of suspects) if (suspect.isOverdue) this.#leaveSilent(suspect, report === 'serving')
    for (const other of notServing) this.#offerMove(other, member)
    const others = this.#options.members().filter((other) => other !== member)
    if (report === 'serving') for (const other of others) other.isOvertaken = other.report === 'noLeader'
    if (report === 'serving') for (const other of others) if (other.isOverdue) this.#leaveRedialed(other)
    if (report !== 'noLeader') return
    if (before !== report) this.#checkAll(others, [])
    else if (!others.some(isServing)) member.isOvertaken = false
    else if (member.cutOffChecks > 0) this.#leaveCutOff(member)
  }

  /** A write fails and a resumed watch may run into a compaction, so those wait longer than reads. */
  #leaveSilent(member: Health, isOtherServing: boolean): void {
    const { authority } = member.connection
    if (!member.isSilent) this.#options.log?.event('warn', `${authority} does not respond; failing over`)
    member.onSilent()
    this.#leave(member, `no response from ${authority}`, (call) =>
      call.options.movable === true
        ? call.awaitsResponse || member.isLongSilentFor(call)
        : call.awaitsResponse && member.isLongSilentFor(call) && isOtherServing,
    )
  }

  /** The member does not count as silent, because a redial can also hang on its way to a healthy one. */
  #leaveRedialed(member: Health): void {
    const message = `no response from ${member.connection.authority}`
    this.#leave(member, message, (call) => leavesDuringRedial(member, call))
  }

  #offerMove(from: Health, to: Health): void {
    const isUseful = (): boolean => isNotServing(from) && isServing(to)
    if (!isUseful()) return
    for (const call of callsOf(from)) {
      call.options.onNotServing?.(() => {
        if (isUseful()) call.giveUp(MOVED)
      })
    }
  }

  #leaveCutOff(member: Health): void {
    // Not etcd's "no leader", which promises that a write has had no effect.
    const message = `${member.connection.authority} is cut off from the leader`
    if (member.cutOffChecks === 1) this.#options.log?.event('warn', `${message}; failing over`)
    const failsWrites = member.cutOffChecks >= CUT_OFF_CHECKS
    this.#leave(
      member,
      message,
      (call) => call.options.movable === true || (failsWrites && call.awaitsResponse),
    )
  }

  /** The connection stays open, for the remaining calls and for the checks that tell when the member is back. */
  #leave(member: Health, message: string, isEnded: (call: CheckedCall) => boolean): void {
    const calls = callsOf(member).filter(isEnded)
    if (calls.length > 0) this.#options.onLeave?.(member)
    for (const call of calls) call.giveUp({ code: Code.Unavailable, message })
  }
}

function callsOf({ connection }: Health): CheckedCall[] {
  return connection.openCalls().filter(({ options }) => options !== CHECK_OPTIONS)
}

function isServing({ report, isOverdue, connection }: Health): boolean {
  return report === 'serving' && !isOverdue && connection.connected
}

function isNotServing({ report }: Health): boolean {
  return report === 'notServing'
}

function isQuiet({ quietTicks, waits }: Health): boolean {
  return quietTicks >= (waits.size > 0 ? 1 : IDLE_TICKS)
}

/** Routine checks are for members that have streams, are avoided, or reject calls. */
function isRoutineDue(
  { uncheckedTicks, waits, penalty, connection }: Health,
  calls: readonly CheckedCall[],
): boolean {
  if (uncheckedTicks < ROUTINE_TICKS) return false
  return calls.length > waits.size || penalty > 0 || connection.lastStatus?.code === Code.Unavailable
}

/**
 * No check can be sent on a connection that has used up its stream IDs, so any later redial takes its place. A GOAWAY alone
 * is not enough: a proxy may then delay the redial to a healthy member, and a watch that left it could run into a compaction.
 */
function leavesDuringRedial(member: Health, call: CheckedCall): boolean {
  if (call.isOnExhaustedConnection !== true || call.options.movable !== true) return false
  return !member.isChecking && member.isOverdue && member.isLongSilentFor(call)
}

function isHoldingUp(member: Health, calls: readonly CheckedCall[]): boolean {
  const { report, waits } = member
  if (calls.some((call) => leavesDuringRedial(member, call))) return true
  if (report === 'notServing' && calls.some(({ options }) => options.onNotServing !== undefined)) return true
  return calls.some((call) => report === 'noLeader' || (waits.get(call) ?? 0) >= SLOW_TICKS)
}
