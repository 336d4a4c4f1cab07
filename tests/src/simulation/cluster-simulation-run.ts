/**
 * The full cluster simulation: clients call all services while faults are injected, and one model checks every
 * response.
 */
import { type Entry, EntryType } from '@etcd-ts/raft'
import {
  AlarmAction,
  AlarmType,
  HistoryError,
  LogHistory,
  SeededRandom,
  type ServiceAnswer,
  type ServiceCall,
  ServiceGenerator,
  authSetup,
  requestText,
  show,
} from '@etcd-ts/testkit'
import { CheckedMember, type Send } from './checked-member.ts'
import { DurabilityCheck } from './durability-check.ts'
import { ExpiryCheck } from './expiry-check.ts'
import { type Feature, chooseFeatures, lengthFor, optionsFor } from './features.ts'
import { MembershipCheck } from './membership-check.ts'
import { PrefixCheck } from './prefix-check.ts'
import { checkLowestRankLeads } from './rank-check.ts'
import type { RunningMember } from './running-member.ts'
import { CLOCK_SPEED_MAX, type ClusterOptions, SimCluster } from './sim-cluster.ts'
import type { Node } from './sim-node.ts'
import { SimWatchers } from './sim-watchers.ts'
import { throughClient } from './through-client.ts'
import { disturb } from './troubles.ts'

const BURST_CALLS_MAX = 6
const FIRST_VERSION = '3.0.0'
/** The maximum number of attempts for a call that must succeed. */
const TRIES_MAX = 100

export interface SimulationOptions extends Pick<
  ClusterOptions,
  'members' | 'flags' | 'plant' | 'trace' | 'hasWireClients' | 'entered'
> {
  /** Overrides the features that the seed would choose. */
  readonly features?: readonly Feature[] | undefined
  /** Enabled in addition. */
  readonly moreFeatures?: readonly Feature[]
}

export class ClusterSimulation {
  readonly features: ReadonlySet<Feature>
  readonly cluster: SimCluster
  readonly history: LogHistory
  /** Counts responses by the kind of their call, and errors by their text. */
  readonly counts = new Map<string, number>()
  readonly #random: SeededRandom
  readonly #generator: ServiceGenerator
  readonly #watchers: SimWatchers
  readonly #membership: MembershipCheck
  readonly #expiry: ExpiryCheck
  readonly #prefixes: PrefixCheck | undefined
  /** Undefined with a planted bug, which has to be found by its consequences. */
  readonly #durability: DurabilityCheck | undefined
  readonly #checked = new Map<Node, CheckedMember>()
  readonly #trace: ClusterOptions['trace']
  readonly #requests = new Set<string>()
  #waitingCalls = 0

  constructor(seed: number, options: SimulationOptions = {}) {
    const random = new SeededRandom(seed)
    this.#random = random
    this.#trace = options.trace
    const chosen = chooseFeatures(random)
    this.features = new Set([...(options.features ?? chosen), ...(options.moreFeatures ?? [])])
    this.#prefixes = this.features.has('prefixQuotas') ? new PrefixCheck(random.fork()) : undefined
    const settings = optionsFor(this.features, random)
    this.cluster = new SimCluster(random.uint32(), {
      members: random.pick([3, 3, 3, 3, 3, 5]),
      ...settings,
      ...options,
      flags: [...(settings.flags ?? []), ...(this.#prefixes?.flags ?? []), ...(options.flags ?? [])],
      opened: (node, running) => this.#opened(node, running),
      check: () => this.#checkMembers(),
    })
    const { clock } = this.cluster
    this.history = new LogHistory({
      clock,
      clockSpeedMax: CLOCK_SPEED_MAX,
      hasQuota: this.features.has('quota'),
      hasPrefixQuotas: this.features.has('prefixQuotas'),
      isVersion34: this.features.has('version34'),
    })
    this.#generator = new ServiceGenerator(random.fork(), this.features)
    this.#watchers = new SimWatchers(this.cluster, this.history)
    this.#membership = new MembershipCheck(this.cluster)
    this.#durability = options.plant === undefined ? new DurabilityCheck() : undefined
    this.#expiry = new ExpiryCheck(this.cluster, this.history)
  }

  /**
   * Starts the cluster, sends requests while injecting faults, lets it recover, and runs all checks. @throws
   * HistoryError
   */
  async survive(): Promise<void> {
    const { cluster, features } = this
    try {
      cluster.found()
      // Until the leader has reached all members, the cluster version is the oldest one, whose rules differ from the
      // model's.
      const isCurrent = (node: Node): boolean => node.parts.cluster.version !== FIRST_VERSION
      await cluster.until('a cluster', () => cluster.isOne() && cluster.nodes.every(isCurrent))
      if (features.has('auth')) for (const call of authSetup) await this.#insist(cluster.founders[0]!, call)
      await this.useWithFaults()
      await this.recover()
    } finally {
      await cluster.close()
    }
  }

  protected async useWithFaults(): Promise<void> {
    const { cluster, features } = this
    const { ms, paceMs, bursts } = lengthFor(features, this.#random)
    const using = this.useFor(ms, bursts)
    await disturb(cluster, ms, { features, paceMs })
    await cluster.settle('the last call', using)
    // Healing does not end a fault of `slowEntries`, and at this pace it would outlast the recovery.
    if (features.has('leaderRanks') && features.has('slowEntries'))
      await cluster.until(
        'the end of the held entries',
        () => cluster.serving.every(({ loop }) => !loop.isApplying),
        10 * ms,
      )
  }

  /** Sends `times` writes through the leader. */
  async write(times: number): Promise<void> {
    for (let i = 0; i < times; i++) {
      const { leader } = this.cluster
      if (leader === undefined) throw new Error('nobody leads')
      await this.#insist(leader, {
        kind: 'put',
        key: `key ${i % 7}`,
        value: `value ${this.history.state.revision}`,
      })
    }
  }

  /** Heals all faults. The members must then converge, accept writes, expire leases, and match the model. */
  async recover(): Promise<void> {
    const { cluster, history } = this
    await cluster.rejoin()
    // Every call must complete without an operator disarming an alarm.
    if (this.features.has('timeouts') || this.features.has('corruptAlarms'))
      await cluster.until('a response to each call', () => this.#waitingCalls === 0)
    for (const alarm of history.state.alarms.filter(({ type }) => type === AlarmType.corrupt)) {
      for (const node of this.#memberNodes())
        await this.#insist(node, { kind: 'alarm', action: AlarmAction.deactivate, ...alarm })
    }
    // A delete, because NOSPACE rejects puts.
    for (const node of this.#memberNodes()) await this.#insist(node, { kind: 'deleteRange', key: node.name })
    const isShort = (ttlSeconds: number): boolean => ttlSeconds <= 1
    await cluster.until(
      'the expiry of leases',
      () => ![...history.log.stateAt(history.log.lastIndex).ttls.values()].some(isShort),
    )
    // An unacknowledged membership change may have been applied in the meantime.
    await cluster.rejoin()
    this.#membership.compare()
    const nodes = this.#memberNodes()
    const reads = nodes.flatMap((node) => [
      this.#checked.get(node)!.readAll(),
      this.#membership.checkStored(node),
    ])
    await cluster.settle('the state of all members', Promise.all(reads))
    this.count('watch events', await this.#watchers.check(nodes))
    if (this.#prefixes !== undefined) await this.#checkRoomReturns(this.#prefixes)
    if (this.features.has('leaderRanks')) await checkLowestRankLeads(cluster)
    history.finish()
    for (const line of cluster.journal) if (line.includes('a lower rank')) this.count('transfers for a rank')
    for (const { prefetches, blockingReads } of cluster.pageCaches) {
      this.count('prefetches', prefetches)
      this.count('blocking reads', blockingReads)
    }
    this.count('entries', history.log.lastIndex)
    this.count('crashes', cluster.counts.crashes)
    this.count('elections', cluster.counts.elections)
    this.count('snapshots sent', cluster.counts.snapshotsSent)
    this.count(
      'members added',
      cluster.nodes.filter(({ process }) => process).length - cluster.founders.length,
    )
  }

  /** After a delete and a compaction, every member has all the room of every prefix, whatever became of earlier writes. */
  async #checkRoomReturns(prefixes: PrefixCheck): Promise<void> {
    const { cluster, history } = this
    await cluster.until('a response to each call', () => this.#waitingCalls === 0)
    await cluster.rejoin()
    const leader = cluster.leader!
    await this.#insist(leader, { kind: 'deleteRange', key: '\0', rangeEnd: '\0' })
    await this.#insist(leader, { kind: 'compact', revision: BigInt(history.state.revision) }, 'compacted')
    await cluster.until('empty prefixes', () =>
      this.#memberNodes().every((node) =>
        node.running?.member.store.prefixAccounts().every(({ bytes }) => bytes === 0),
      ),
    )
    // The quota of the whole store is checked after those of the prefixes.
    for (const node of this.#memberNodes())
      await this.#insist(node, prefixes.probe(node), 'database space exceeded')
  }

  #memberNodes(): Node[] {
    return this.cluster.members().flatMap((member) => this.cluster.nodeOf(member) ?? [])
  }

  protected count(what: string, times = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + times)
  }

  // ---- checks ----

  #opened(node: Node, running: RunningMember): void {
    const fail = (error: unknown): void => this.cluster.fail(error)
    const applied = ({ index, type }: Entry): void => {
      if (this.features.has('indexChecks')) running.member.store.checkInvariants()
      if (type === EntryType.EntryConfChange) this.#membership.check(node, index)
    }
    if (this.features.has('bboltSnapshots')) node.sendBboltSnapshots()
    this.#durability?.watch(node.process!, running, fail)
    this.#checked.set(node, new CheckedMember(node.name, running, this.history, fail, applied))
  }

  /** Entries are checked as they are applied. This check covers snapshots and background work. */
  #checkMembers(): void {
    for (const node of this.cluster.serving) {
      if (this.features.has('indexChecks')) node.parts.store.checkInvariants()
      if (!node.loop.isApplying) this.#membership.checkIfChanged(node)
      if (this.#prefixes?.recount(node)) this.count('recounts of prefixes')
    }
    this.#expiry.check()
  }

  // ---- clients ----

  /** Sends bursts of calls without awaiting them. Most calls of a burst go to one member, like pipelined requests. */
  protected async useFor(ms: number, bursts: number): Promise<void> {
    const { cluster, history, features } = this
    const random = this.#random
    for (let burst = 0; burst < bursts; burst++) {
      await cluster.clock.sleep(random.below(random.chance(0.33) ? 5 : (3 * ms) / bursts))
      const { serving } = cluster
      if (serving.length === 0) continue
      let node = random.pick(serving)
      if (features.has('watchers') && random.chance(0.3)) this.#watchers.act(node)
      for (let left = random.between(1, BURST_CALLS_MAX); left > 0; left--) {
        if (random.chance(0.4)) node = random.pick(serving)
        const call =
          this.#prefixes && random.chance(0.3)
            ? this.#prefixes.nextCall()
            : this.#generator.next(history.state)
        if (features.has('collidingIds') && !this.#isUnique(call)) continue
        const send = features.has('client') && random.chance(0.5) ? throughClient(cluster, call) : undefined
        this.call(node, call, this.#generator.userFor(call), send).catch((error: unknown) =>
          cluster.fail(error),
        )
      }
    }
  }

  /**
   * With colliding request ids, which are very unlikely in practice, members can neither distinguish identical
   * requests nor generate lease ids.
   */
  #isUnique(call: ServiceCall): boolean {
    if (call.kind === 'leaseGrant' && call.id === 0n) return false
    const text = requestText(call)
    if (text === undefined) return true
    return this.#requests.size < this.#requests.add(text).size
  }

  protected async call(
    node: Node,
    call: ServiceCall,
    user?: string,
    send?: Send,
  ): Promise<ServiceAnswer | undefined> {
    this.#trace?.(`${this.cluster.clock.monotonicMs()} ${node.name} is asked ${show(call)}`)
    this.#waitingCalls++
    const answer = await this.#checked.get(node)?.call(call, user, send)
    this.#waitingCalls--
    if (answer === undefined) return undefined
    this.count(
      answer.kind === 'error' ? answer.message.replace(/(?<=prefix quota exceeded).*/, '') : call.kind,
    )
    this.cluster.note(
      `${node.name} ${call.kind}: ${answer.kind === 'error' ? answer.message : answer.revision}`,
    )
    return answer
  }

  /** Retries a call until it succeeds or its error contains `harmless`, unless the member is a learner or has been removed. */
  async #insist(node: Node, call: ServiceCall, harmless = 'already exists'): Promise<void> {
    const { cluster } = this
    let answer: ServiceAnswer | undefined
    for (let tries = 0; tries < TRIES_MAX; tries++) {
      answer = await cluster.settle(`a response of ${node.name}`, this.call(node, call))
      if (answer !== undefined && (answer.kind !== 'error' || answer.message.includes(harmless))) return
      if (!cluster.members().some((member) => cluster.nodeOf(member) === node && !member.isLearner)) return
      // A member that was added late fails to join if the membership changes during its start. An operator restarts it.
      await (node.failure === undefined ? cluster.pass(100) : cluster.rejoin())
    }
    throw new HistoryError(`${node.name} takes no write (${show(answer)}): ${cluster.describe()}`)
  }
}
