import { isDeepStrictEqual } from 'node:util'
import { type ErrorReason, errorReason } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import { show } from '../base/show.ts'
import { withoutOpenChoices } from '../model/kv-compare.ts'
import { isReadOnly } from '../model/kv-model.ts'
import type { KvError } from '../model/kv-types.ts'
import type { ServiceState } from '../model/service-generator.ts'
import { type ServiceModel, costsSpace } from '../model/service-model.ts'
import {
  type Alarm,
  AlarmAction,
  AlarmType,
  type ServiceAnswer,
  type ServiceCall,
  sortedIds,
} from '../model/service-types.ts'
import { requestText } from '../model/service-wire.ts'
import { CommittedLog, type LogEntry, type Step } from './committed-log.ts'
import { HistoryError } from './history-error.ts'

export interface LogHistoryOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** How many milliseconds pass in one for the member with the fastest clock. Default: 1. */
  readonly clockSpeedMax?: number
  /** Whether members can exceed their quota. The model has no sizes: a member may then raise an alarm or reject a write at any time. */
  readonly hasQuota?: boolean
  /** Whether the cluster has the version 3.4. The model does not know its more lenient checks of permissions. */
  readonly isVersion34?: boolean
}

/** What a member holds after an entry, as far as that is cheap to find out. Lists are sorted. */
export interface AppliedState {
  readonly revision: number
  readonly compactRevision: number
  readonly leases: readonly bigint[]
  readonly alarms: readonly Alarm[]
  readonly isAuthEnabled: boolean
  readonly authRevision: number
}

/** A call, from its beginning on. */
interface Begun {
  readonly call: ServiceCall
  readonly user: string
  /** Its `requestText`, if it goes through the log. */
  readonly text: string | undefined
  /** The last entry that any member had applied when it began, and the last one that its member had. */
  readonly clusterIndex: number
  readonly memberIndex: number
  readonly beganMs: number
}

/** A renewal that has succeeded, at some moment of its call. */
interface Renewal extends Pick<Begun, 'clusterIndex' | 'beganMs'> {
  readonly id: bigint
  /** The last entry that any member had applied when it ended. */
  readonly endIndex: number
}

/** gRPC codes that leave open whether a call has taken effect: cancelled, deadline exceeded, unavailable. */
const UNKNOWN_OUTCOMES: readonly number[] = [1, 4, 14]
/** Errors with which a member turns away any call, whatever the state is. */
const TURNED_AWAY: readonly (ErrorReason | undefined)[] = [
  'notCapable',
  'notSupportedForLearner',
  'notPrimaryLessor',
  'proposalDropped',
  'tooManyRequests',
]

/**
 * What the clients of a cluster ask and are told, checked against the log that its members apply.
 *
 * The log is the order of all writes, so there is nothing to search for. `ServiceModel` applies it, and then:
 * - the response to a write, header included, is the model's for an entry of its own that was applied during the call;
 * - the response to a read is the model's in a state that was the newest at some moment of the call; for a serializable one,
 *   in a state that is not older than that of its member;
 * - an error that is definite is the model's in one of these two ways, and its call has written nothing;
 * - each entry that has an effect belongs to a call of its own, unless it expires a lease whose TTL is over, counted from
 *   its grant and from each successful renewal, or reports a quota.
 *
 * Every method throws `HistoryError` for what breaks these rules.
 */
export class LogHistory {
  readonly log: CommittedLog
  readonly #options: LogHistoryOptions
  readonly #calls = new Map<string, ServiceCall>()
  /** Writes that may have taken effect without a response that says so, in the order of their beginning. */
  readonly #open = new Set<Begun>()
  /** Steps whose call is known. */
  readonly #claimed = new Set<Step>()
  /** The last definite error for each `requestText`. */
  readonly #errors = new Map<string, KvError>()
  readonly #renewals: Renewal[] = []

  constructor(options: LogHistoryOptions) {
    this.#options = options
    this.log = new CommittedLog((text) => this.#calls.get(text), options.isVersion34 ?? false)
  }

  /** The newest state, for a generator of calls. */
  get state(): ServiceState {
    const { kv, ttls, alarms } = this.log.stateAt(this.log.lastIndex)
    return {
      revision: kv.revision,
      compactRevision: kv.compactRevision,
      leaseIds: [...ttls.keys()],
      alarms,
    }
  }

  /** A member is about to apply an entry. */
  applying(entry: LogEntry): void {
    this.log.add(entry, this.#options.clock.monotonicMs())
  }

  /** A member holds `found`, with the effects of all entries up to `index`. */
  applied(member: string, index: number, found: AppliedState): void {
    const { kv, ttls, alarms, auth } = this.log.stateAt(index)
    const expected: AppliedState = {
      revision: kv.revision,
      compactRevision: kv.compactRevision,
      leases: sortedIds(ttls.keys()),
      alarms,
      isAuthEnabled: auth.isEnabled,
      authRevision: auth.revision,
    }
    if (isDeepStrictEqual(found, expected)) return
    const step = this.log.steps.findLast((other) => other.index <= index)
    fail(
      `after entry ${index} ${member} has ${show(found)}, not ${show(expected)}; the last request is ${show(step?.call)}, which gives ${show(step?.answer)}`,
    )
  }

  /**
   * A client makes a call.
   *
   * @param memberIndex the last entry whose effects the member that is asked holds
   * @returns the function to call with the response, if one comes
   */
  begin(call: ServiceCall, user: string, memberIndex: number): (answer: ServiceAnswer) => void {
    const text = call.kind === 'txn' && isReadOnly(call) ? undefined : requestText(call)
    const beganMs = this.#options.clock.monotonicMs()
    const begun: Begun = { call, user, text, clusterIndex: this.log.lastIndex, memberIndex, beganMs }
    if (text !== undefined) {
      this.#calls.set(text, call)
      this.#open.add(begun)
    }
    return (answer) => this.#answered(begun, answer)
  }

  /** Checks where each entry comes from. Calls that are still waiting count as calls with an unknown outcome. */
  finish(): void {
    const open = [...this.#open]
    for (const step of this.log.steps) {
      if (this.#claimed.has(step) || step.answer.kind === 'error' || this.#isByMember(step)) continue
      const at = open.findIndex((begun) => mayBeOf(step, begun))
      if (at >= 0) open.splice(at, 1)
      else {
        const error = this.#errors.get(step.text)
        const why =
          error === undefined ? 'without a call of its own' : `although it failed with "${error.message}"`
        fail(`entry ${step.index} has taken effect ${why}: ${show(step.call)}`)
      }
    }
  }

  #isByMember({ call, index, appliedMs }: Step): boolean {
    const { hasQuota = false, clockSpeedMax = 1 } = this.#options
    if (call.kind === 'alarm')
      return hasQuota && call.action === AlarmAction.activate && call.type === AlarmType.noSpace
    if (call.kind !== 'leaseRevoke') return false
    const grants = this.log.steps.filter(({ answer }) => answer.kind === 'lease' && answer.id === call.id)
    const grant = grants.findLast((step) => step.index < index)
    if (grant === undefined) return false
    // A renewal that overlaps another grant of the same id may have been for that lease.
    const nextGrantIndex = grants.find((step) => step.index > index)?.index ?? Infinity
    const renewals = this.#renewals.filter(
      ({ id, clusterIndex, endIndex }) =>
        id === call.id && clusterIndex >= grant.index && endIndex < nextGrantIndex,
    )
    const sinceMs = Math.max(grant.appliedMs, ...renewals.map(({ beganMs }) => beganMs))
    const ttlMs = 1000 * (this.log.stateAt(index - 1).ttls.get(call.id) ?? 0)
    return (appliedMs - sinceMs) * clockSpeedMax >= ttlMs
  }

  #answered(begun: Begun, answer: ServiceAnswer): void {
    const { call, text } = begun
    if (answer.kind === 'error') {
      const reason = errorReason(answer.message)
      const isFull = reason === 'noSpace' && this.#options.hasQuota === true && costsSpace(call)
      const isTurnedAway = isFull || TURNED_AWAY.includes(reason)
      if (!isTurnedAway && UNKNOWN_OUTCOMES.includes(answer.code)) return
      if (text !== undefined) this.#errors.set(text, answer)
      if (isTurnedAway) {
        this.#open.delete(begun)
        return
      }
    }
    this.#open.delete(begun)
    if (call.kind === 'leaseKeepAlive' && answer.kind === 'lease') {
      this.#checkRenewal(begun, answer)
      return
    }
    // The earliest step that fits is the one that calls which end later can best do without.
    const steps = text === undefined ? [] : this.#stepsOf(begun)
    const own = steps.find((step) => isSame(call, answer, step.answer))
    if (own !== undefined) this.#claimed.add(own)
    else if (text !== undefined && answer.kind !== 'error') {
      const expected = steps.map((step) => `entry ${step.index} gives ${show(step.answer)}`)
      fail(
        `${show(call)} was answered ${show(answer)}; ${expected.join(', ') || 'it has no entry of its own'}`,
      )
    } else this.#checkWithoutEntry(begun, answer)
  }

  /** The TTL is linearizable. The header is that of the member, so it may be old. */
  #checkRenewal(begun: Begun, answer: ServiceAnswer & { kind: 'lease' }): void {
    const { call, clusterIndex, memberIndex, beganMs } = begun
    const { id, ttlSeconds, revision } = answer
    const hasTtl = this.log.statesFrom(clusterIndex).some(({ ttls }) => (ttls.get(id) ?? 0) === ttlSeconds)
    const hasRevision = this.log.statesFrom(memberIndex).some(({ kv }) => kv.revision === revision)
    const endIndex = this.log.lastIndex
    if (!isDeepStrictEqual(call, { kind: 'leaseKeepAlive', id }) || !hasTtl || !hasRevision)
      fail(`${show(call)} was answered ${show(answer)} during entries ${clusterIndex} to ${endIndex}`)
    if (ttlSeconds > 0) this.#renewals.push({ id, clusterIndex, beganMs, endIndex })
  }

  #stepsOf(begun: Begun): Step[] {
    const { steps } = this.log
    const from = steps.findLastIndex(({ index }) => index <= begun.clusterIndex) + 1
    return steps.slice(from).filter((step) => !this.#claimed.has(step) && mayBeOf(step, begun))
  }

  /** Checks the response to a read, or the error of a write that was rejected before it entered the log. */
  #checkWithoutEntry({ call, user, text, clusterIndex, memberIndex }: Begun, answer: ServiceAnswer): void {
    const from = isLocal(call) ? memberIndex : clusterIndex
    const states = this.log.statesFrom(from)
    const answerIn = (state: ServiceModel, as = user): ServiceAnswer =>
      (text === undefined ? state : state.clone()).call(call, { user: as, authRevision: state.auth.revision })
    const revision = answer.kind === 'error' ? 0 : answer.revision
    const candidates = states.filter(({ kv }) => revision === 0 || kv.revision === revision)
    if (candidates.some((state) => isSame(call, answer, answerIn(state)))) return
    const [first, last] = [states[0]!, states.at(-1)!]
    // A read in several steps can be overtaken: a stream by a compaction, and any read by a change of permissions.
    const reason = answer.kind === 'error' ? errorReason(answer.message) : undefined
    if (reason === 'compacted' && call.kind === 'rangeStream' && last.kv.compactRevision > first.kv.revision)
      return
    if (last.auth.revision > first.auth.revision) {
      if (reason === 'authOldRevision') return
      // The permission was checked before it was revoked, and the revision after a later compaction.
      const wasPermitted = states.some((state) => answerIn(state).kind !== 'error')
      if (reason === 'compacted' && wasPermitted && isSame(call, answer, answerIn(last, 'root'))) return
    }
    // A member ignores tokens while authentication is off, so the call is anonymous when it is enabled before the check.
    const offAt = states.findIndex(({ auth }) => !auth.isEnabled)
    if (reason === 'userEmpty' && offAt >= 0 && states.slice(offAt).some(({ auth }) => auth.isEnabled)) return
    fail(
      `${show(call)} of ${user} was answered ${show(answer)} during revisions ${first.kv.revision} to ${last.kv.revision} ` +
        `(entries ${from} to ${this.log.lastIndex}), not ${show(answerIn(candidates[0] ?? first))}`,
    )
  }
}

function fail(fault: string): never {
  throw new HistoryError(fault)
}

/** Whether an entry can be that of a call. It names no user if authentication was off at the member. */
function mayBeOf({ index, text, call, requester, answer }: Step, begun: Begun): boolean {
  if (index <= begun.clusterIndex || (requester.user !== '' && requester.user !== begun.user)) return false
  if (call.kind !== 'leaseGrant' || begun.call.kind !== 'leaseGrant' || begun.call.id !== 0n)
    return text === begun.text
  // An id that a member chooses has to be free.
  const isTaken = answer.kind === 'error' && errorReason(answer.message) === 'leaseExist'
  return call.ttlSeconds === begun.call.ttlSeconds && call.id > CHOSEN_LEASE_ID_MIN && !isTaken
}

/** Ids that members choose contain the time. Those that clients choose have to be below this. */
const CHOSEN_LEASE_ID_MIN = 0xffffn

/** Whether a member answers a call from its own state, which may be old. */
function isLocal(call: ServiceCall): boolean {
  switch (call.kind) {
    case 'range':
      return call.serializable === true
    case 'rangeStream':
      return isLocal(call.range)
    case 'txn':
      return [...call.success, ...call.failure].every((inner) => inner.kind === 'range' && isLocal(inner))
    default:
      return ['leaseLeases', 'hashKv', 'status'].includes(call.kind)
  }
}

function isSame(call: ServiceCall, found: ServiceAnswer, expected: ServiceAnswer): boolean {
  if (isDeepStrictEqual(found, expected)) return true
  if (call.kind !== 'range' && call.kind !== 'txn') return false
  if (found.kind !== call.kind || expected.kind !== call.kind) return false
  return isDeepStrictEqual(withoutOpenChoices(call, found), withoutOpenChoices(call, expected))
}
