import { ApiError, type etcdserverpb, quote, statusTable } from '@etcd-ts/api'
import { GrpcError } from '@etcd-ts/grpc'
import { type MvccStore, type PrefixAccount, type PrefixRule, patternOf } from '@etcd-ts/mvcc'
import { type Clock, type Recursion, type Task, inSteps } from '@etcd-ts/platform'
import { type ServerConfig, looksMistyped } from '../../common/config/index.ts'
import type { LimitLog, Logger } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Reservation } from '../../consensus/raft/proposals.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'

/** Above this share of its limit, a prefix accepts only updates. Applications need those to delete their objects. */
const NEW_KEYS_SHARE = 0.8
/** A key with more history than this share of the limit is taken for a loop, and may not use the rest. */
const LOOP_SHARE = 0.01
const LOG_INTERVAL_MS = 10_000
/** Clients choose the names of directories, so `#pending` needs a bound. */
const PENDING_PREFIXES_MAX = 20_000
const ADVICE =
  "find the keys with 'etcdctl du', delete them and run 'etcdctl compaction REVISION'; or raise the limit"

export interface PrefixQuotasParts {
  readonly config: Pick<ServerConfig, 'quotaPrefixRules'>
  readonly store: Pick<MvccStore, 'prefixAccounts' | 'prefixAccount' | 'prefixCostOf' | 'historyBytesOf'>
  readonly cluster: Pick<Cluster, 'size'>
  readonly loop: Pick<RaftLoop, 'catchUp' | 'leader'>
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly logger: Logger
  readonly limitLog: LimitLog
}

/** What one request would add to one prefix. */
interface Claim {
  readonly account: PrefixAccount
  bytes: number
  readonly keys: Uint8Array[]
}

/** The bytes of this member's proposals for one prefix. */
interface Pending {
  inFlight: number
  /** Of proposals that have failed but may still be applied. They count until this member has caught up. */
  inDoubt: number
}

export type Claims = readonly Claim[]

/** What a proposal holds of one prefix. A list takes a single small object in the usual case, where an array would take three. */
interface Held {
  readonly pending: Pending
  readonly bytes: number
  readonly next: Held | undefined
}

class PrefixReservation implements Reservation {
  #first: Held | undefined
  readonly #onDoubt: () => void

  constructor(onDoubt: () => void) {
    this.#onDoubt = onDoubt
  }

  add(pending: Pending, bytes: number): void {
    this.#first = { pending, bytes, next: this.#first }
  }

  hold(): void {
    for (let held = this.#first; held !== undefined; held = held.next) held.pending.inFlight += held.bytes
  }

  release(isApplied: boolean): void {
    for (let held = this.#first; held !== undefined; held = held.next) {
      held.pending.inFlight -= held.bytes
      if (!isApplied) held.pending.inDoubt += held.bytes
    }
    if (!isApplied) this.#onDoubt()
  }
}

/**
 * The limits of `--quota-prefix-bytes`. The member that receives a write decides before the proposal, so apply knows nothing of
 * them, and no alarm is raised.
 *
 * @see docs/internals/decisions/0033-prefix-quotas.md
 */
export class PrefixQuotas {
  readonly #parts: PrefixQuotasParts
  /** By the name of the account, which outlasts the account if a snapshot replaces the index. */
  readonly #pending = new Map<string, Pending>()
  #hasDoubts = false
  #isCatchingUp = false
  readonly #rejections: Map<PrefixRule, { total: number; loggedAtMs: number }>

  constructor(parts: PrefixQuotasParts) {
    this.#parts = parts
    const rules = parts.config.quotaPrefixRules
    this.#rejections = new Map(rules.map((rule) => [rule, { total: 0, loggedAtMs: -Infinity }]))
  }

  /** @returns undefined if the key has no limit */
  claimOfPut(put: etcdserverpb.PutRequest): Claim | undefined {
    const cost = this.#parts.store.prefixCostOf(put)
    return cost && { account: cost.account, bytes: cost.bytes, keys: [put.key] }
  }

  /** Counts the puts of all branches, because apply decides which of them run. @returns undefined if no key has a limit */
  *claimsOfTxn(txn: etcdserverpb.TxnRequest): Task<Claims | undefined> {
    const claims = new Map<string, Claim>()
    yield* inSteps(this.#collect(txn, claims))
    return claims.size === 0 ? undefined : [...claims.values()]
  }

  *#collect({ success, failure }: etcdserverpb.TxnRequest, claims: Map<string, Claim>): Recursion {
    for (const operations of [success, failure])
      for (const { request } of operations) {
        if (request?.case === 'requestTxn') yield this.#collect(request.value, claims)
        const claim = request?.case === 'requestPut' ? this.claimOfPut(request.value) : undefined
        if (claim === undefined) continue
        const earlier = claims.get(claim.account.name)
        if (earlier === undefined) claims.set(claim.account.name, claim)
        else {
          earlier.bytes += claim.bytes
          earlier.keys.push(...claim.keys)
        }
        yield
      }
  }

  /**
   * Decides on a put. Nothing else may run between its claim and its proposal.
   *
   * @returns what counts its bytes while its proposal is pending
   * @throws GrpcError ResourceExhausted; ApiError `noLeader` or `tooManyRequests` if an outage has left it no room
   */
  admitPut(claim: Claim): Reservation {
    const reservation = this.#newReservation()
    reservation.add(this.#check(claim, claim.account.bytes), claim.bytes)
    return reservation
  }

  /** Like `admitPut`, but the txn may have paused since its claims, so their accounts are looked up again. */
  admitTxn(claims: Claims): Reservation {
    const reservation = this.#newReservation()
    for (const claim of claims) {
      const usedBytes = this.#parts.store.prefixAccount(claim.account.name)?.bytes ?? 0
      reservation.add(this.#check(claim, usedBytes), claim.bytes)
    }
    return reservation
  }

  #newReservation(): PrefixReservation {
    if (this.#hasDoubts) this.#catchUp()
    if (this.#pending.size >= PENDING_PREFIXES_MAX) this.#sweep()
    return new PrefixReservation(this.#onDoubt)
  }

  readonly #onDoubt = (): void => {
    this.#hasDoubts = true
    this.#catchUp()
  }

  #check(claim: Claim, usedBytes: number): Pending {
    const { cluster, loop, limitLog } = this.#parts
    const {
      account: { name, rule },
      bytes,
    } = claim
    let pending = this.#pending.get(name)
    if (pending === undefined) this.#pending.set(name, (pending = { inFlight: 0, inDoubt: 0 }))
    // The other members are probably admitting as much, and this one cannot know.
    const pendingBytes = cluster.size * (pending.inFlight + pending.inDoubt)
    if (usedBytes + pendingBytes + bytes <= NEW_KEYS_SHARE * rule.limitBytes) return pending
    const barred = usedBytes + bytes <= rule.limitBytes ? this.#barredIn(claim) : undefined
    const roomBytes = (barred === undefined ? 1 : NEW_KEYS_SHARE) * rule.limitBytes - usedBytes - bytes
    if (roomBytes < 0)
      throw this.#reject(claim, usedBytes, `has no room for ${barred ?? `${bytes} more`}`, ADVICE)
    if (pendingBytes <= roomBytes) return pending
    // The write would fit. If the others pile up because of an outage, the client should hear of that, and try another member.
    if (loop.leader === 0n) throw new ApiError('noLeader')
    const burstBytes = cluster.size * pending.inFlight
    if (burstBytes > roomBytes)
      throw this.#reject(
        claim,
        usedBytes,
        `the writes in flight may take ${burstBytes} more; retry with fewer at a time`,
      )
    throw limitLog.exceeded('writes to a limited prefix that have timed out')
  }

  /** @returns what keeps a claim from passing `NEW_KEYS_SHARE`, if anything */
  #barredIn({ keys, account: { rule } }: Claim): string | undefined {
    for (const key of keys) {
      const historyBytes = this.#parts.store.historyBytesOf(key)
      if (historyBytes === undefined) return 'new keys'
      if (historyBytes > LOOP_SHARE * rule.limitBytes) return 'a key with this much history'
    }
    return undefined
  }

  /** Forgets the prefixes without pending bytes. If most have some, it forgets the oldest too, whose limits are then less exact. */
  #sweep(): void {
    for (const [name, { inFlight, inDoubt }] of this.#pending)
      if (inFlight + inDoubt === 0) this.#pending.delete(name)
    for (const name of this.#pending.keys())
      if (this.#pending.size > PENDING_PREFIXES_MAX / 2) this.#pending.delete(name)
  }

  /** Whatever was committed before a linearizable read is in the store's sums after it. The next write repeats a failed attempt. */
  #catchUp(): void {
    if (this.#isCatchingUp) return
    this.#isCatchingUp = true
    this.#hasDoubts = false
    const doubts = [...this.#pending.values()]
      .filter(({ inDoubt }) => inDoubt > 0)
      .map((pending) => ({ pending, bytes: pending.inDoubt }))
    this.#parts.loop.catchUp().then(
      () => {
        for (const { pending, bytes } of doubts) pending.inDoubt -= bytes
        this.#isCatchingUp = false
        if (this.#hasDoubts) this.#catchUp()
      },
      () => {
        this.#isCatchingUp = false
        this.#hasDoubts = true
      },
    )
  }

  #reject({ account: { name, rule } }: Claim, usedBytes: number, reason: string, advice?: string): GrpcError {
    const { clock, logger } = this.#parts
    const usage = `"${labelOf(name)}" uses ${usedBytes} of ${rule.limitBytes} bytes, history included`
    const message = `${statusTable.prefixQuotaExceeded.text}: ${usage}, and ${reason}`
    const rejections = this.#rejections.get(rule)!
    const total = ++rejections.total
    const nowMs = clock.monotonicMs()
    if (nowMs - rejections.loggedAtMs >= LOG_INTERVAL_MS) {
      rejections.loggedAtMs = nowMs
      logger.warn('rejected a write at a prefix quota', {
        prefix: labelOf(name),
        total,
        error: message,
        advice,
      })
    }
    return new GrpcError(statusTable.prefixQuotaExceeded.code, message)
  }

  /** The first `countMax` of the wanted accounts, in descending order of the share of their limit that they use. */
  fullest(countMax: number, isWanted: (account: PrefixAccount) => boolean = () => true): PrefixAccount[] {
    // Each rule may have 10,000 accounts, and sorting them all would block the event loop.
    const best: PrefixAccount[] = []
    let last: PrefixAccount | undefined
    for (const account of this.#parts.store.prefixAccounts()) {
      if ((last !== undefined && fullestFirst(account, last) > 0) || !isWanted(account)) continue
      if (best.push(account) < 2 * countMax) continue
      best.sort(fullestFirst).length = countMax
      last = best.at(-1)
    }
    return best.sort(fullestFirst).slice(0, countMax)
  }

  /** The fullest account of each rule under the rule's name, in the order of `fullest`. */
  fullestOfEachRule(): PrefixAccount[] {
    const byRule = new Map<PrefixRule, PrefixAccount>()
    for (const account of this.#parts.store.prefixAccounts())
      if (account.bytes > (byRule.get(account.rule)?.bytes ?? -1)) byRule.set(account.rule, account)
    return [...byRule].map(([rule, { bytes }]) => ({ name: patternOf(rule), rule, bytes })).sort(fullestFirst)
  }

  /** How many requests each rule has rejected. */
  rejections(): { readonly rule: string; readonly total: number }[] {
    return [...this.#rejections].map(([rule, { total }]) => ({ rule: labelOf(patternOf(rule)), total }))
  }

  /** A rule may be new, or its limit lower than before the start. */
  warnAtStart(): void {
    const { config, store, logger } = this.#parts
    const used = new Set(this.fullestOfEachRule().flatMap(({ rule, bytes }) => (bytes > 0 ? rule : [])))
    for (const rule of config.quotaPrefixRules)
      if (!used.has(rule) && looksMistyped(rule))
        logger.warn('a rule in --quota-prefix-bytes matches no key, and may be mistyped', {
          prefix: labelOf(patternOf(rule)),
          advice:
            'write only PREFIX=SIZE for each rule, with ASCII commas between them, as in /a/=1GiB,/b/*/=64MiB',
        })
    const count = store.prefixAccounts().filter(isFull).length
    if (count === 0) return
    logger.warn('prefixes have no room for new keys under --quota-prefix-bytes', {
      count,
      fullest: this.fullest(10, isFull).map(({ name }) => labelOf(name)),
      advice: ADVICE,
    })
  }
}

function isFull({ bytes, rule }: PrefixAccount): boolean {
  return bytes >= NEW_KEYS_SHARE * rule.limitBytes
}

function fullestFirst(a: PrefixAccount, b: PrefixAccount): number {
  return b.bytes / b.rule.limitBytes - a.bytes / a.rule.limitBytes || (a.name < b.name ? -1 : 1)
}

/** An account's name as text. Clients choose the names of directories, so what is not printable is escaped, as Go quotes it. */
export function labelOf(name: string): string {
  return quote(Buffer.from(name, 'latin1')).slice(1, -1)
}
