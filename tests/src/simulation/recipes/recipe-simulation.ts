/** Runs programs that use the client against a simulated cluster, under every kind of fault. */
import { EtcdError, type InvalidValueOptions, type Reason } from '@etcd-ts/client'
import { Code } from '@etcd-ts/grpc'
import { HistoryError, type SeededRandom, type SimHost, trace } from '@etcd-ts/testkit'
import { SimCluster } from '../sim-cluster.ts'
import { type Fault, outages, type Tampering, tamperingFaults } from './faults.ts'
import { type ClientPlant, SimClient } from './sim-client.ts'
import { StoreHistory, type StoredKey } from './store-history.ts'

/** The TTL of the scenarios' leases, in seconds. */
export const TTL = 2
/** The time in which a connected client must react to a change. */
export const REACTION_MS = 3_000
/** The time in which the programs must make progress after the faults. */
const PROGRESS_MS = 20_000
const FAULT_PACE_MS = 1_400
const CLOSE_MS = 2_200
/** No scenario needs more at one time, so any more have leaked. */
const LEASES_PER_CLIENT_MAX = 2
const WATCHERS_PER_CLIENT_MAX = 3

/** The failures that a program has to expect, besides an unavailable cluster and timeouts. */
const EXPECTED: ReadonlySet<Reason> = new Set(['noSpace', 'lost', 'proposalDropped'])

/** One iteration of a program's main loop. */
export type Step = (client: SimClient) => Promise<void>

/** Starts programs, calls `disturb`, and checks a recipe's promise. @throws HistoryError if it is broken */
export type Scenario = (sim: RecipeSimulation) => Promise<void>

/** The data of all members at one moment. */
interface Snapshot {
  readonly hosts: readonly SimHost[]
  readonly revision: number
}

export class RecipeSimulation {
  readonly cluster: SimCluster
  readonly random: SeededRandom
  readonly history: StoreHistory
  /** A client that no fault is aimed at. */
  readonly operator: SimClient
  /** The keys and leases that the operator has tried to remove. */
  readonly removed: Partial<StoredKey>[] = []
  /** How often each effect of the faults has occurred. */
  readonly counts = new Map<string, number>()
  /** The revisions of the malformed values that the programs were told about. */
  readonly reported = new Set<number>()
  /** The options that fill `reported`. */
  readonly skipping: InvalidValueOptions = { onInvalid: ({ revision }) => this.reported.add(revision) }
  readonly #plant: ClientPlant | undefined
  readonly #outages: readonly string[]
  readonly #programs = new Map<SimClient, { readonly step: Step; hasEnded: boolean }>()
  readonly #invariants: (() => void)[] = []
  /** When the cluster recovered from the last outage. */
  #calmSinceMs = Infinity

  /** @param faults the outages to inject. Default: each kind once */
  constructor(seed: number, plant?: ClientPlant, faults = Object.keys(outages)) {
    this.cluster = new SimCluster(seed, {
      members: 3,
      // A lease's safety margin covers only a small difference between clock rates. The clients have that.
      clockSpeed: 1,
      trace,
      opened: (_, running) => this.history.follow(running),
      check: () => {
        for (const invariant of this.#invariants) invariant()
      },
    })
    this.random = this.cluster.random.fork()
    this.history = new StoreHistory(this.cluster.clock)
    this.operator = new SimClient(this.cluster, 'operator')
    this.#plant = plant
    this.#outages = faults
  }

  /** Runs a scenario, closes its clients, and checks that they leave nothing behind. */
  async run(scenario: Scenario): Promise<void> {
    const { cluster } = this
    const names = this.random.fork()
    // Tasks and messages get their keys from here, and the order of keys affects the members' I/O.
    Reflect.set(crypto, 'getRandomValues', (words: Uint32Array) => words.map(() => names.uint32()))
    try {
      cluster.found()
      await cluster.until('a cluster', () => cluster.isOne())
      await scenario(this)
      await this.#closeAll()
    } finally {
      Reflect.deleteProperty(crypto, 'getRandomValues')
      await cluster.close()
    }
    this.count('new leader', cluster.counts.elections - 1)
    for (const { transport } of this.#programs.keys())
      this.count('compacted watcher', transport.compactedWatchers)
  }

  // ---- for scenarios

  get nowMs(): number {
    return this.cluster.clock.monotonicMs()
  }

  /** Whether the outages are over. */
  get isCalm(): boolean {
    return this.#calmSinceMs < Infinity
  }

  /** The clients that have been neither killed nor closed. */
  get clients(): SimClient[] {
    return [...this.#programs.keys()].filter(({ isOpen }) => isOpen)
  }

  /** Starts `count` programs that repeat `step`. One that is killed or closed is started again. */
  start(count: number, step: Step): void {
    for (let i = 0; i < count; i++) {
      const client = new SimClient(this.cluster, `c${this.#programs.size + 1}`, this.#plant)
      const program = { step, hasEnded: false }
      this.#programs.set(client, program)
      this.#repeat(client, step).then(
        () => (program.hasEnded = true),
        (error: unknown) => this.cluster.fail(error),
      )
    }
  }

  /** Checks an invariant every few milliseconds from now on. */
  always(invariant: () => void): void {
    this.#invariants.push(invariant)
  }

  /** Checks each revision soon after it is applied. */
  onRevision(check: (revision: number) => void): void {
    let checked = this.history.revision
    this.always(() => {
      while (checked < this.history.revision) check(++checked)
    })
  }

  /**
   * Injects every kind of fault at least once, in random order and overlapping. After the cluster has recovered, it
   * repeats the tampering, so that the programs must also react to it when nothing else makes them start again.
   */
  async disturb(tampering: Tampering = {}): Promise<void> {
    const { cluster, random } = this
    const tamperings: readonly (readonly [string, Fault])[] = Object.entries(tamperingFaults(tampering))
    const pending = [
      ...this.#outages.map((kind) => [kind, outages[kind]!] as const),
      ...tamperings,
      ...tamperings,
    ]
    const started: Promise<void>[] = []
    while (pending.length > 0) {
      await cluster.pass(random.below(FAULT_PACE_MS))
      started.push(this.#inject(...pending.splice(random.below(pending.length), 1)[0]!))
    }
    await cluster.settle('the end of all faults', Promise.all(started))
    await cluster.rejoin()
    this.#calmSinceMs = this.nowMs
    for (const [kind, fault] of tamperings) await cluster.settle(`a ${kind}`, this.#inject(kind, fault))
    await cluster.pass(REACTION_MS + 100)
  }

  /** Stops all members, copies their data, and starts them again. */
  async snapshot(): Promise<Snapshot> {
    const { cluster } = this
    for (const node of cluster.nodes) cluster.end(node, 'kill')
    const snapshot = { hosts: cluster.nodes.map(({ host }) => host.copy()), revision: this.history.revision }
    await cluster.rejoin()
    return snapshot
  }

  /** Takes the cluster back to a snapshot. It keeps its ID. */
  async restore({ hosts, revision }: Snapshot): Promise<void> {
    this.cluster.replaceHosts(hosts)
    this.history.rewind(revision)
    await this.cluster.pass(this.random.between(100, 2000))
    await this.cluster.rejoin()
    this.#calmSinceMs = this.nowMs
  }

  /** Whether the clients have been connected for `REACTION_MS` since a revision was applied. */
  isOverdue(revision: number): boolean {
    return this.nowMs > Math.max(this.#calmSinceMs, this.history.appliedMs(revision)) + REACTION_MS
  }

  /** Whether the operator may have deleted a key or revoked its lease. */
  isRemoved({ key, created, lease }: StoredKey): boolean {
    return this.removed.some((each) => each.lease === lease || (each.key === key && each.created === created))
  }

  /** Advances the clock until `isTrue` holds. */
  until(what: string, isTrue: () => boolean): Promise<void> {
    return this.cluster.until(what, isTrue, PROGRESS_MS)
  }

  /** Advances the clock until `measure` has increased. */
  progress(what: string, measure: () => number): Promise<void> {
    const before = measure()
    return this.until(what, () => measure() > before)
  }

  /** Runs `work`, and ignores the errors that a program has to expect. */
  async tolerate(client: SimClient, work: () => Promise<void>): Promise<void> {
    try {
      await work()
    } catch (error) {
      if (!isExpected(error, client)) throw error
      this.cluster.note(`${client.name} fails: ${error.reason}, outcome ${error.outcome}`)
      this.count(`error ${error.reason}`)
      if (error.outcome === 'unknown') this.count('unknown outcome')
    }
  }

  count(what: string, times = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + times)
  }

  // ---- for faults

  async sleep(ms: number): Promise<void> {
    await this.cluster.clock.sleep(ms)
  }

  /** Waits until there are candidates, and picks one. */
  async pick<T>(candidates: () => readonly T[]): Promise<T> {
    while (candidates().length === 0) await this.sleep(20)
    return this.random.pick(candidates())
  }

  restart(client: SimClient): void {
    this.start(1, this.#programs.get(client)!.step)
  }

  /** Closes a client, and checks that this ends its program and its timers. */
  async close(client: SimClient): Promise<void> {
    const startMs = this.nowMs
    await client.close()
    const spentMs = this.nowMs - startMs
    if (spentMs > CLOSE_MS) throw new HistoryError(`${client.name} took ${spentMs} ms to close`)
    // A call may be in its short pause between two attempts.
    await this.sleep(50)
    if (client.timers.size > 0) throw new HistoryError(`${client.name} is closed and has a timer`)
    const program = this.#programs.get(client)!
    while (!program.hasEnded) {
      if (this.nowMs > startMs + PROGRESS_MS)
        throw new HistoryError(`${client.name} is closed and still waits`)
      await this.sleep(20)
    }
  }

  // ---- internals

  async #repeat(client: SimClient, step: Step): Promise<void> {
    while (client.isOpen) {
      await this.tolerate(client, () => step(client))
      await client.idle(200)
    }
  }

  async #inject(kind: string, fault: Fault): Promise<void> {
    this.cluster.note(`begin: ${kind}`)
    await fault(this).catch((error: unknown) => this.cluster.fail(error))
    this.cluster.note(`end: ${kind}`)
  }

  async #closeAll(): Promise<void> {
    const { cluster, clients, history } = this
    const leases = (): number => cluster.leader?.parts.lessor.list().length ?? Infinity
    const watchers = (): number => cluster.serving.reduce((sum, { parts }) => sum + parts.watches.watchers, 0)
    await this.until('the end of unused leases', () => leases() <= LEASES_PER_CLIENT_MAX * clients.length)
    await this.until(
      'the end of unused watchers',
      () => watchers() <= WATCHERS_PER_CLIENT_MAX * clients.length,
    )
    // By then, the leases of the clients that were killed or cut off have expired.
    await cluster.pass(this.#calmSinceMs + 2000 * TTL + REACTION_MS - this.nowMs)
    await cluster.settle('the end of all clients', Promise.all(clients.map((client) => this.close(client))))
    const left = history.list('').find(({ lease }) => lease !== 0n)
    if (left !== undefined) throw new HistoryError(`${left.key} has outlived its client`)
    // A lease whose grant was still in flight expires.
    await this.until('the end of all leases and watchers', () => leases() + watchers() === 0)
  }
}

function isExpected(error: unknown, client: SimClient): error is EtcdError {
  if (!(error instanceof EtcdError)) return false
  const { code, reason } = error
  if (!client.isOpen && (reason === 'closed' || reason === 'contextCanceled')) return true
  return code === Code.Unavailable || code === Code.DeadlineExceeded || EXPECTED.has(reason)
}
