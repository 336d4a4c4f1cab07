/** Runs real member code on simulated hosts and a simulated network. */
import type { Backend, BufferedBackendOptions } from '@etcd-ts/backend'
import {
  type Logger,
  type Phase,
  type SupervisorPorts,
  type MemberPorts,
  silentLogger,
} from '@etcd-ts/server'
import {
  HistoryError,
  SeededRandom,
  SimClock,
  type SimEnd,
  type SimFaults,
  SimHost,
  type SimPageCache,
  type SimPageCacheOptions,
  type SimProcess,
  type SimTime,
  hexOfId,
  simImporter,
} from '@etcd-ts/testkit'
import { METRICS_PORT } from './probe-check.ts'
import { RunningMember, checkStorage, configOf } from './running-member.ts'
import { type ClusterMember, Node } from './sim-node.ts'
import { WireNetwork } from './wire-network.ts'

export const DATA_DIR = '/data'
export const WAL_DIR = `${DATA_DIR}/member/wal`
const STEP_MS = 10
/** The range of a process's clock rate, relative to simulated time. */
export const CLOCK_SPEED_MIN = 0.8
export const CLOCK_SPEED_MAX = 1.2
const HEARTBEAT_MS = 100
/** The time that the cluster has to converge after the faults have stopped. */
const RECOVERY_MS_MAX = 60_000

export interface ClusterOptions {
  readonly members?: number
  /** Another cluster, whose clock and network this one shares. */
  readonly beside?: SimCluster | undefined
  /** The number in the name of the first host. */
  readonly firstHost?: number
  /**
   * Whether clients and probes use the network too. By default, a client runs in its member's process, as with an
   * embedded member, which takes less CPU time.
   */
  readonly hasWireClients?: boolean
  /** Called when a member has begun a phase. */
  readonly entered?: (node: Node) => void
  /** Overrides the flags that the seed would choose. */
  readonly flags?: readonly string[]
  /** Further flags for one start of one member. */
  readonly flagsAtStart?: ((node: Node) => readonly string[]) | undefined
  /** Overrides the backlog of the backend at which apply waits. */
  readonly pendingBytesMax?: number | undefined
  /** Makes the rows of each process cold. */
  readonly coldRows?: (() => SimPageCacheOptions) | undefined
  readonly plant?: ClusterPlant
  /** The clock skew of every process. By default, each gets a different random one. */
  readonly time?: SimTime
  /** The clock rate of every process. Their wall clocks still differ. */
  readonly clockSpeed?: number
  readonly trace?: ((text: string) => void) | undefined
  /** Overrides some of each member's dependencies. */
  readonly ports?: (node: Node, process: SimProcess) => Partial<MemberPorts>
  /** Called when a member has restored its state, before it applies anything. */
  readonly opened?: (node: Node, running: RunningMember) => void
  /**
   * Called every few milliseconds.
   * @throws on a violation
   */
  readonly check?: () => void
}

/** Bugs that are injected to verify that the checks detect them. */
export interface ClusterPlant {
  readonly faults?: SimFaults
  /** Modifies a member's backend. */
  readonly backend?: (backend: Backend) => void
  /** Modifies a member's dependencies. */
  readonly ports?: (ports: MemberPorts, process: SimProcess) => MemberPorts
}

/**
 * A cluster whose members can crash, be partitioned and be replaced. The seed determines everything that the options
 * leave open.
 */
export class SimCluster {
  readonly clock: SimClock
  readonly random: SeededRandom
  readonly network: WireNetwork
  readonly counts = { crashes: 0, elections: 0, snapshotsSent: 0 }
  /** Those of all processes so far, if rows are cold. */
  readonly pageCaches: SimPageCache[] = []
  /** One line per event. */
  readonly journal: string[] = []
  readonly nodes: Node[] = []
  readonly founders: readonly Node[]
  /** Ids of members whose removal was acknowledged. */
  readonly removedIds = new Set<bigint>()
  /** Whether `replaceHosts` has been called. */
  isRestored = false
  readonly #options: ClusterOptions
  readonly #flags: readonly string[]
  readonly #walSegmentBytes: number
  readonly #leaders = new Map<number, string>()
  #fault: unknown

  constructor(seed: number, options: ClusterOptions = {}) {
    const random = new SeededRandom(seed)
    this.clock = options.beside?.clock ?? new SimClock()
    this.random = random
    this.#options = options
    this.network = new WireNetwork(this, options.beside?.network)
    this.#walSegmentBytes = random.pick([2000, 10_000, 64_000_000])
    const electionMs = HEARTBEAT_MS * random.pick([5, 10])
    this.#flags = [
      `--data-dir=${DATA_DIR}`,
      '--listen-peer-urls=http://0.0.0.0:2380',
      '--listen-client-urls=http://0.0.0.0:2379',
      `--listen-metrics-urls=http://0.0.0.0:${METRICS_PORT}`,
      `--heartbeat-interval=${HEARTBEAT_MS}`,
      `--election-timeout=${electionMs}`,
      `--snapshot-count=${random.between(5, 40)}`,
      `--snapshot-catchup-entries=${random.between(1, 20)}`,
      `--max-snapshots=${random.between(1, 5)}`,
      `--max-wals=${random.between(1, 5)}`,
      `--backend-batch-interval=${random.pick([1, 20, 100])}ms`,
      `--backend-batch-limit=${random.pick([1, 10, 10_000])}`,
      `--compaction-batch-limit=${random.pick([1, 5, 1000])}`,
      `--pre-vote=${random.chance(0.7)}`,
      `--strict-reconfig-check=${random.chance(0.7)}`,
      ...(options.flags ?? []),
    ]
    const count = options.members ?? random.pick([3, 3, 3, 5])
    this.founders = Array.from({ length: count }, () => this.addNode())
  }

  // ---- members ----

  /** Adds a host without starting a member on it. */
  addNode(): Node {
    const name = `m${this.nodes.length + (this.#options.firstHost ?? 1)}`
    const node = new Node(name, new SimHost(this.random.fork(), { clock: this.clock }))
    this.nodes.push(node)
    return node
  }

  get up(): Node[] {
    return this.nodes.filter(({ isUp }) => isUp)
  }

  /** The members that serve requests. */
  get serving(): Node[] {
    return this.nodes.filter(({ isUp, running }) => isUp && running?.isOver === false)
  }

  get leader(): Node | undefined {
    const leaders = this.serving.filter((node) => node.loop.isLeader)
    return leaders.sort((a, b) => b.loop.term - a.loop.term)[0]
  }

  /** The membership according to the member with the highest applied index. */
  members(): readonly ClusterMember[] {
    let newest: Node | undefined
    for (const node of this.serving) {
      if (newest === undefined || node.appliedIndex > newest.appliedIndex) newest = node
    }
    return newest?.running?.member.cluster.members() ?? []
  }

  nodeOf({ peerUrls }: ClusterMember): Node | undefined {
    return this.nodes.find(({ peerUrl }) => peerUrls.includes(peerUrl))
  }

  /** Starts a member that is down. A newly added one joins the cluster. */
  start(node: Node, faults?: SimFaults): void {
    const { random } = this
    this.note(`${node.name} starts`)
    const plant = this.#options.plant?.faults
    const process = node.host.start(
      (call) => faults?.(call) ?? plant?.(call) ?? node.diskFault?.(call),
      this.#options.time ?? {
        speed:
          this.#options.clockSpeed ??
          CLOCK_SPEED_MIN + (CLOCK_SPEED_MAX - CLOCK_SPEED_MIN) * random.fraction(),
        wallOffsetMs: random.chance(0.2) ? random.between(-3_600_000, 3_600_000) : 0,
      },
    )
    const coldRows = this.#options.coldRows?.()
    if (coldRows !== undefined) this.pageCaches.push(process.makeRowsCold(coldRows))
    node.process = process
    node.running = undefined
    node.diskFault = undefined
    node.failure = undefined
    node.isReady = false
    node.phase = node.supervisor = undefined
    node.starts++
    process.onDeath(() => this.note(`${node.name} is dead`))
    this.#run(node, process).catch((error: unknown) => {
      if (process.isAlive) this.#stopped(node, process, error)
    })
  }

  async #run(node: Node, process: SimProcess): Promise<void> {
    const { hasWireClients = false } = this.#options
    const entered = (phase: Phase): void => {
      if (!process.isAlive) return
      this.#options.trace?.(`${this.clock.monotonicMs()} ${node.name} is ${phase.is}`)
      node.phase = phase.is
      node.isReady = phase.is === 'ready'
      if (phase.is === 'draining') node.drains++
      if (!('member' in phase)) {
        node.running?.closed()
        node.running = undefined
      }
      this.#options.entered?.(node)
      if (hasWireClients) this.network.probes.entered(node)
      if (phase.is !== 'joining') return
      const { member } = phase
      checkStorage(process, WAL_DIR)
      if (this.removedIds.has(member.id) && !member.cluster.isRemoved(member.id))
        this.note(`${node.name} does not know yet that it was removed`)
      const stop = (): Promise<void> => (started.supervisor.stop('suddenly'), started.stopped)
      node.running = new RunningMember(process, member, stop, (user) =>
        hasWireClients ? this.network.transportTo(node, user) : undefined,
      )
      this.#options.opened?.(node, node.running)
    }
    const started = await this.network.start(node, configOf(this.flagsOf(node)), (ofNetwork) => {
      const ports = { ...this.#ports(node, process, ofNetwork), ...this.#options.ports?.(node, process) }
      return this.portsOf(node, {
        ...ofNetwork,
        ...(this.#options.plant?.ports?.(ports, process) ?? ports),
        entered,
      })
    })
    node.supervisor = started.supervisor
    await started.stopped
    process.die()
  }

  protected portsOf(_node: Node, ports: SupervisorPorts): SupervisorPorts {
    return ports
  }

  protected flagsOf(node: Node): string[] {
    const listed = (nodes: readonly Node[]): string =>
      nodes.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
    const isFounder = this.founders.includes(node)
    const known = this.members().flatMap((member) => this.nodeOf(member) ?? [])
    return [
      ...this.#flags,
      ...(this.#options.flagsAtStart?.(node) ?? []),
      `--name=${node.name}`,
      `--initial-advertise-peer-urls=${node.peerUrl}`,
      `--advertise-client-urls=http://${node.name}:2379`,
      `--initial-cluster-state=${isFounder ? 'new' : 'existing'}`,
      `--initial-cluster=${listed(isFounder || !known.includes(node) ? this.founders : known)}`,
    ]
  }

  #ports(node: Node, process: SimProcess, ofNetwork: SupervisorPorts): MemberPorts {
    return {
      ...ofNetwork,
      disk: process.disk,
      clock: process.clock,
      scheduler: process.scheduler,
      random: process.random,
      logger: this.loggerOf(node),
      walSegmentBytes: this.#walSegmentBytes,
      openBackend: (options: BufferedBackendOptions) => {
        const { pendingBytesMax } = this.#options
        const backend = process.openBackend(
          pendingBytesMax === undefined ? options : { ...options, pendingBytesMax },
        )
        this.#options.plant?.backend?.(backend)
        return backend
      },
      importBackend: simImporter(process.disk),
      removed: () => {
        if (!process.isAlive) return
        this.note(`${node.name} is told that it was removed`)
        node.isRemoved = true
        process.die()
      },
      fatal: (error) => {
        if (process.isAlive) this.#stopped(node, process, error)
      },
    }
  }

  loggerOf(node: Node): Logger {
    const { process } = node
    return {
      ...silentLogger,
      isEnabled: () => this.#options.trace !== undefined,
      debug: (message) => this.#options.trace?.(`${node.name} ${message}`),
      info: (message, fields) => {
        if (message === 'became leader') this.#elected(node, Number(fields?.['term']))
        if (message === 'sent database snapshot') this.counts.snapshotsSent++
        // Both count, because a watcher may be created between the two.
        if (message === 'applying snapshot' || message === 'applied snapshot') node.snapshotSteps++
        if (/snapshot|lead|majority/.test(message))
          this.note(`${node.name} ${message} ${JSON.stringify(fields)}`)
      },
      warn: (message, fields) =>
        process?.isAlive && this.note(`${node.name} ${message} ${JSON.stringify(fields)}`),
      error: (message, fields) => {
        this.note(`${node.name} ${message} ${JSON.stringify(fields)}`)
        if (message.startsWith('internal error') && process?.isAlive === true) this.fail(fields?.['error'])
      },
    }
  }

  #elected(node: Node, term: number): void {
    this.counts.elections++
    const known = this.#leaders.get(term)
    if (known !== undefined)
      this.fail(new HistoryError(`term ${term} is won twice: by ${known}, then by ${node.name}`))
    this.#leaders.set(term, node.name)
  }

  /** Handles a member's fatal error, which is allowed only after an injected fault, or its rejected start. */
  #stopped(node: Node, process: SimProcess, error: unknown): void {
    this.note(`${node.name} stops: ${String(error)}`)
    node.failure = error
    const isRefused = node.running === undefined && isRefusedStart(error)
    process.die()
    // A member that is told to stop leaves the repair to its next start.
    const isLeftCorrupt = node.phase === 'draining' && node.host.backend.isCorrupt
    if (!isRefused && !isLeftCorrupt) this.fail(new Error(`${node.name} has given up`, { cause: error }))
  }

  /** Fails the simulation with `error`, from code that is not awaited. */
  fail(error: unknown): void {
    this.#fault ??= error
  }

  /** Kills the process, and discards its in-memory state. */
  end(node: Node, how: SimEnd): void {
    this.note(`${node.name}: ${how}`)
    this.counts.crashes++
    node.host.end(how)
    node.process = undefined
    node.running = undefined
  }

  note(text: string): void {
    const line = `${this.clock.monotonicMs()} ${text}`
    this.journal.push(line)
    this.#options.trace?.(line)
  }

  /** Kills all members, and gives each the host at its index in `hosts`. Terms may repeat from then on. */
  replaceHosts(hosts: readonly SimHost[]): void {
    for (const [index, node] of this.nodes.entries()) {
      this.end(node, 'kill')
      node.host = hosts[index]!
    }
    this.#leaders.clear()
    this.isRestored = true
  }

  /** Kills all members. Node would keep those with HTTP servers in memory. */
  async close(): Promise<void> {
    for (const { process } of this.nodes) process?.die()
    await this.clock.advance(STEP_MS)
  }

  /** Starts the initial members. */
  found(): void {
    for (const node of this.founders) this.start(node)
  }

  /**
   * Starts a member that is down if it should be running: an initial member, or one whose addition its peers can
   * confirm.
   */
  restart(node: Node): void {
    if (node.isUp || node.isRemoved) return
    if (node.process !== undefined) this.end(node, this.random.chance(0.6) ? 'powerLoss' : 'kill')
    const isListed = this.members().some((member) => this.nodeOf(member) === node)
    if (this.founders.includes(node) || node.host.hasData || isListed) this.start(node)
  }

  // ---- time ----

  /**
   * Advances the clock.
   * @throws any failure that occurred in that time
   */
  async pass(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      await this.clock.advance(STEP_MS)
      if (this.#fault !== undefined) throw this.#fault
      this.#options.check?.()
    }
  }

  /** Advances the clock until `isTrue` holds. */
  async until(what: string, isTrue: () => boolean, msMax = RECOVERY_MS_MAX): Promise<void> {
    const giveUpMs = this.clock.monotonicMs() + msMax
    while (!isTrue()) {
      if (this.clock.monotonicMs() > giveUpMs)
        throw new HistoryError(`${what} did not come: ${this.describe()}`)
      await this.pass(STEP_MS)
    }
  }

  /** Advances the clock until `work` has settled. */
  async settle<T>(what: string, work: Promise<T>): Promise<T> {
    let outcome: { readonly value: T } | { readonly error: unknown } | undefined
    work.then(
      (value) => (outcome = { value }),
      (error: unknown) => (outcome = { error }),
    )
    await this.until(what, () => outcome !== undefined)
    if (outcome === undefined || 'error' in outcome) throw outcome?.error
    return outcome.value
  }

  describe(): string {
    return this.nodes
      .map((node) => {
        if (node.isRemoved) return `${node.name} removed`
        if (!node.isUp) return `${node.name} down`
        if (node.running === undefined) return `${node.name} ${node.phase ?? 'starting'}`
        const { leader, term, committedIndex, appliedIndex } = node.loop
        return `${node.name} follows ${hexOfId(leader)} in term ${term}, committed ${committedIndex}, applied ${appliedIndex}`
      })
      .join('; ')
  }

  // ---- recovery ----

  /** Heals all faults, restarts the members that are down, and waits until all have applied the same entries. */
  async rejoin(): Promise<void> {
    this.note('recovery')
    this.network.heal()
    this.network.setLinks({ delayMinMs: 0, delayMaxMs: 2 })
    for (const node of this.nodes) node.diskFault = undefined
    for (const { process } of this.nodes) {
      if (process === undefined) continue
      process.dieAtCall(Infinity)
      process.turnMsMax = 0
      process.resume()
    }
    let nextStartMs = 0
    const startAll = (): void => {
      if (this.clock.monotonicMs() < nextStartMs) return
      nextStartMs = this.clock.monotonicMs() + 500
      for (const node of this.nodes) this.restart(node)
    }
    await this.until('one state of all members', () => {
      startAll()
      return this.isOne()
    })
  }

  /** Whether all members have joined and applied the same entries, and there is a leader. */
  isOne(): boolean {
    const members = this.members()
    const nodes = members.map((member) => this.nodeOf(member))
    const { leader } = this
    if (leader === undefined || members.length === 0) return false
    const { committedIndex } = leader.loop
    return nodes.every((node) => {
      if (node?.isUp !== true || !node.isReady || node.parts.selfHealing.condition.stall !== undefined)
        return false
      return node.appliedIndex === committedIndex && node.loop.leader !== 0n
    })
  }
}

/**
 * Whether the error is a legitimate reason not to join: the peers are unreachable, or report a different membership.
 */
function isRefusedStart(error: unknown): boolean {
  return error instanceof Error && error.name === 'ConfigError'
}
