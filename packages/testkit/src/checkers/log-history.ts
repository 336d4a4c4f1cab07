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
import { BEFORE_GRANT, requestText } from '../model/service-wire.ts'
import { CommittedLog, type LogEntry, type Step } from './committed-log.ts'
import { HistoryError } from './history-error.ts'

export interface LogHistoryOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  /** The rate of the fastest member's clock, relative to real time. Default: 1. */
  readonly clockSpeedMax?: number
  /** Whether members can exceed their quota. The model has no sizes: a member may then reject a write, and raise or disarm its own alarm, at any time. */
  readonly hasQuota?: boolean
  /** Whether prefixes have limits. A member may then reject a write at any time, and must not apply it. */
  readonly hasPrefixQuotas?: boolean
  /** Whether the cluster has the version 3.4. The model does not know its more lenient checks of permissions. */
  readonly isVersion34?: boolean
}

/** The parts of a member's state that are cheap to read after each entry. Lists are sorted. */
export interface AppliedState {
  readonly revision: number
  readonly compactRevision: number
  readonly leases: readonly bigint[]
  readonly alarms: readonly Alarm[]
  readonly isAuthEnabled: boolean
  readonly authRevision: number
}

/** A call that has been invoked. */
interface Begun {
  readonly call: ServiceCall
  readonly user: string
  /** Its `requestText`, if it goes through the log. */
  readonly text: string | undefined
  /** The applied index at invocation: the highest in the cluster, and that of the call's member. */
  readonly clusterIndex: number
  readonly memberIndex: number
  readonly beganMs: number
}

/** A successful renewal, which took effect between its invocation and its response. */
interface Renewal extends Pick<Begun, 'clusterIndex' | 'beganMs'> {
  readonly id: bigint
  /** The highest applied index in the cluster at the time of the response. */
  readonly endIndex: number
}

/** gRPC codes after which a call may or may not have taken effect: Canceled, DeadlineExceeded, Unavailable. */
const UNKNOWN_OUTCOMES: readonly number[] = [1, 4, 14]
/** Errors that a member may return for any call, in any state. */
const TURNED_AWAY: readonly (ErrorReason | undefined)[] = [
  'notCapable',
  'notSupportedForLearner',
  'notPrimaryLessor',
  'proposalDropped',
  'tooManyRequests',
]
const DISK_FULL = /^etcdserver: the disk of member \w+ is full/
const PREFIX_FULL = /^etcdserver: prefix quota exceeded/

/**
 * Checks the requests and responses of a cluster's clients against the log that its members apply.
 *
 * The log orders all writes, so no search is needed. `ServiceModel` applies the log, and these rules must hold:
 * - The response to a write, including its header, equals the model's for a distinct entry that was applied during
 *   the call.
 * - The response to a read equals the model's in a state that was the newest at some time during the call. A
 *   serializable read may use any state that is at least as new as its member's.
 * - A definite error matches the model in one of these two ways, and its call has written nothing.
 * - Every entry with an effect belongs to a distinct call, unless it prepares a grant, reports an exceeded quota or revokes a lease
 *   whose TTL has elapsed since its grant and since every successful renewal.
 *
 * Every method throws `HistoryError` on a violation.
 */
export class LogHistory {
  readonly log: CommittedLog
  readonly #options: LogHistoryOptions
  readonly #calls = new Map<string, ServiceCall>()
  /** Unacknowledged writes that may have taken effect, in invocation order. */
  readonly #open = new Set<Begun>()
  /** Steps that have been matched to a call. */
  readonly #claimed = new Set<Step>()
  /** The last definite error for each `requestText`. */
  readonly #errors = new Map<string, KvError>()
  readonly #renewals: Renewal[] = []

  constructor(options: LogHistoryOptions) {
    this.#options = options
    this.log = new CommittedLog((text) => this.#calls.get(text), options.isVersion34 ?? false)
  }

  /** The newest state, for request generators. */
  get state(): ServiceState {
    const { kv, ttls, alarms } = this.log.stateAt(this.log.lastIndex)
    return {
      revision: kv.revision,
      compactRevision: kv.compactRevision,
      leaseIds: [...ttls.keys()],
      alarms,
    }
  }

  /** Records an entry that a member is about to apply. */
  applying(entry: LogEntry): void {
    this.log.add(entry, this.#options.clock.monotonicMs())
  }

  /** Compares `found`, the state of a member that has applied `index`, with the model. */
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
   * Records the invocation of a call.
   *
   * @param memberIndex the applied index of the member that receives it
   * @returns a function to call with the response, if one arrives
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

  /** Checks that every entry is accounted for. Pending calls count as having an unknown outcome. */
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

  #isByMember({ call, text, index, appliedMs, requester }: Step): boolean {
    const { hasQuota = false, clockSpeedMax = 1 } = this.#options
    if (call.kind === 'alarm') {
      if (!hasQuota || call.type !== AlarmType.noSpace || requester.user !== QUOTA_USER) return false
      return call.action === AlarmAction.activate || !this.#wasRaisedByClient(call.memberId, index)
    }
    if (text === BEFORE_GRANT && call.kind === 'roleRevokePermission') {
      // Its grant is the next entry, unless that was lost with its leader.
      const next = this.log.steps.filter((step) => step.index === index + 1)
      return [...next, ...this.#open].some(
        ({ call: grant }) =>
          grant.kind === 'roleGrantPermission' &&
          requestText({ ...grant, kind: call.kind }) === requestText(call),
      )
    }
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

  /** Whether a client has raised the member's NOSPACE alarm, and it has not been disarmed before entry `index`. */
  #wasRaisedByClient(memberId: bigint, index: number): boolean {
    let isRaised = false
    for (const { call, requester } of this.log.steps.filter((step) => step.index < index)) {
      if (call.kind !== 'alarm' || call.type !== AlarmType.noSpace || call.memberId !== memberId) continue
      if (call.action === AlarmAction.deactivate) isRaised = false
      else if (call.action === AlarmAction.activate && requester.user !== QUOTA_USER) isRaised = true
    }
    return isRaised
  }

  #answered(begun: Begun, answer: ServiceAnswer): void {
    const { call, text } = begun
    if (answer.kind === 'error') {
      const reason = errorReason(answer.message)
      const { hasQuota = false, hasPrefixQuotas = false } = this.#options
      const isFull =
        (reason === 'noSpace' ? hasQuota : hasPrefixQuotas && PREFIX_FULL.test(answer.message)) &&
        costsSpace(call)
      const isTurnedAway = isFull || DISK_FULL.test(answer.message) || TURNED_AWAY.includes(reason)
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
    // Claim the earliest matching step, which leaves the most choice to calls that return later.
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

  /** The TTL is linearizable. The header comes from the local member, so it may be stale. */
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
    // A multi-step read can be interrupted: a stream by a compaction, and any read by a change of permissions.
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

/** Whether an entry could belong to a call. An entry has no user if authentication was disabled on the member. */
function mayBeOf({ index, text, call, requester, answer }: Step, begun: Begun): boolean {
  if (index <= begun.clusterIndex || (requester.user !== '' && requester.user !== begun.user)) return false
  if (call.kind !== 'leaseGrant' || begun.call.kind !== 'leaseGrant' || begun.call.id !== 0n)
    return text === begun.text
  // A lease id that a member generates must be unused.
  const isTaken = answer.kind === 'error' && errorReason(answer.message) === 'leaseExist'
  return call.ttlSeconds === begun.call.ttlSeconds && call.id > CHOSEN_LEASE_ID_MIN && !isTaken
}

/** The user in the entries with which members raise and disarm NOSPACE. */
const QUOTA_USER = 'etcd-ts quota'

/** Generated lease ids contain a timestamp. Ids that clients choose must be below this value. */
const CHOSEN_LEASE_ID_MIN = 0xffffn

/** Whether a member serves a call from its local state, which may be stale. */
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
