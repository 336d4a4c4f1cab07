import { etcdserverpb } from '@etcd-ts/api'
import { Code, type Status } from '@etcd-ts/grpc'
import { DirectoryInUseError } from '@etcd-ts/platform'
import {
  HistoryError,
  SeededRandom,
  type ServiceCall,
  encodeServiceCall,
  servicePath,
  show,
  watchCreate,
} from '@etcd-ts/testkit'
import type { Send } from '../checked-member.ts'
import { ClusterSimulation, type SimulationOptions } from '../cluster-simulation-run.ts'
import { type Feature, chooseFeatures } from '../features.ts'
import type { Node } from '../sim-node.ts'
import { disturb } from '../troubles.ts'
import type { WireClient } from '../wire-client.ts'
import { LARGE_KEY, wireFaults } from './wire-faults.ts'

const { Watch } = etcdserverpb.WatchService

/** These hold up the last writes, or spend their time on the state machine, which `ClusterSimulation` covers. */
const LEFT_OUT: readonly Feature[] = [
  'alarms',
  'corruptAlarms',
  'quota',
  'bulk',
  'manyKeys',
  'indexChecks',
  'collidingIds',
  'finestSlices',
  'slowEntries',
]
/** By then, every connection from the time of the faults has recovered or timed out. */
const QUIET_MS = 10_000
const IO_CALLS_PER_REPAIR = 80

/** The cluster simulation with clients and probes on the network, and with faults of connections, names and databases. */
export class WholeSimulation extends ClusterSimulation {
  readonly #network = this.cluster.network
  readonly #corrupts: boolean
  #hasFaults = false
  #keys = 0

  constructor(seed: number, options: Pick<SimulationOptions, 'trace' | 'moreFeatures'> = {}) {
    const random = new SeededRandom(seed).fork()
    const corrupts = random.chance(0.35)
    super(seed, {
      ...options,
      members: random.chance(0.1) ? 5 : 3,
      features: chooseFeatures(random).filter((feature) => !LEFT_OUT.includes(feature) && random.chance(0.7)),
      flags: [
        // The slowest at which a lease may have the model's TTL of one second.
        '--heartbeat-interval=130',
        '--election-timeout=650',
        `--scrub-interval=${corrupts ? '3s' : '1h'}`,
        `--max-unread-response-bytes=${random.pick([200_000, 200_000, 100_000_000])}`,
      ],
      hasWireClients: true,
      entered: (node) => this.#entered(node),
    })
    this.#corrupts = corrupts
  }

  override async survive(): Promise<void> {
    await super.survive()
    for (const response of this.#network.probes.responses) this.count(response)
  }

  protected override async useWithFaults(): Promise<void> {
    const { cluster, features } = this
    const { random } = cluster
    const putLarge = (node: Node): Promise<unknown> =>
      this.call(node, { kind: 'put', key: LARGE_KEY, value: `${this.#keys++}`.padEnd(4000) })
    await cluster.settle('a large value', putLarge(cluster.founders[0]!))
    const more = Object.entries(wireFaults).map(([name, inject]): [number, () => void] => [
      random.pick([0, 0, 2, 6]),
      () => {
        this.count(name)
        inject(cluster, this.#network)
      },
    ])
    more.push(
      [1, () => void putLarge(random.pick(cluster.nodes)).catch((error: unknown) => cluster.fail(error))],
      [this.#corrupts ? 6 : 0, () => this.#corruptOne()],
      [1, () => this.#network.probes.probe(random.pick(cluster.nodes))],
    )
    const ms = features.has('leaderRanks') ? 20_000 : random.pick([3000, 9000])
    this.#hasFaults = true
    const using = this.useFor(ms, 15)
    await disturb(cluster, ms, { features, paceMs: ms / 10, more })
    await cluster.settle('the last call', using)
    this.#hasFaults = false
    const endedMs = cluster.clock.monotonicMs()
    await cluster.rejoin()
    const isCorrupt = (node?: Node): boolean => node?.host.backend.isCorrupt === true
    await cluster.until(
      'a repair',
      () => !cluster.members().some((member) => isCorrupt(cluster.nodeOf(member))),
    )
    await cluster.pass(endedMs + QUIET_MS - cluster.clock.monotonicMs())
    await cluster.rejoin()
    await this.#checkService()
  }

  /** One member at a time, so that an intact copy exists. */
  #corruptOne(): void {
    const { nodes, random } = this.cluster
    const node = random.pick(nodes)
    if (!node.isReady || this.#hasCorruption) return
    this.cluster.note(`the database of ${node.name} is corrupted`)
    node.host.backend.corrupt(random)
    if (random.chance(0.3)) node.process?.die()
  }

  get #hasCorruption(): boolean {
    return this.cluster.nodes.some(({ host, isRemoved }) => !isRemoved && host.backend.isCorrupt)
  }

  #entered(node: Node): void {
    const { random, clock } = this.cluster
    const process = node.process!
    if (node.phase === 'repairing') this.count('repairs')
    if (!this.#hasFaults) return
    if (node.phase === 'repairing' && random.chance(0.6)) {
      process.dieAtCall(process.calls + random.between(1, IO_CALLS_PER_REPAIR))
      process.onDeath(() => node.phase === 'repairing' && this.count('crashes in a repair'))
    }
    if (node.phase !== 'locking' || random.chance(0.8)) return
    const { disk } = process
    const lockDirectory = disk.lockDirectory.bind(disk)
    disk.lockDirectory = (path) => {
      throw new DirectoryInUseError(path, 'another process')
    }
    clock.setTimer(random.below(500), () => (disk.lockDirectory = lockDirectory))
    this.#network.probes.probe(node)
  }

  /** Every voter serves a new connection, and each one that is still open, at the first attempt. */
  async #checkService(): Promise<void> {
    const { cluster } = this
    const voters = cluster.members().flatMap((member) => (member.isLearner ? [] : cluster.nodeOf(member)!))
    const open = [...this.#network.clients].filter(
      ({ node, grpc, socket }) => voters.includes(node) && grpc.connected && !socket!.peer!.destroyed,
    )
    this.count('old connections checked', open.length)
    const clients = [...open, ...voters.map((node) => this.#network.transportTo(node, 'root'))]
    await cluster.settle(
      'a write, a read and a watch',
      Promise.all(clients.map((client) => this.#use(client))),
    )
  }

  async #use(client: WireClient): Promise<void> {
    const { node, user, grpc } = client
    const key = `last ${this.#keys++}`
    const send: Send = (_, call) =>
      client.unary(servicePath(call), encodeServiceCall(call)).then(
        (bytes) => ({ status: { code: Code.Ok, message: '' }, bytes, isLate: false }),
        (status: Status) => ({ status, bytes: new Uint8Array(), isLate: false }),
      )
    const startRevision = this.history.state.revision
    for (const call of [
      { kind: 'put', key, value: '' },
      { kind: 'range', key },
    ] satisfies ServiceCall[]) {
      const answer = await this.call(node, call, user, send)
      // The history has checked that the user lacks the permission.
      if (answer?.kind === 'error' && answer.code === Code.PermissionDenied) return
      if (answer?.kind !== call.kind)
        throw new HistoryError(`after the faults, ${node.name} serves no ${call.kind}: ${show(answer)}`)
    }
    const watch = grpc.stream(Watch.path)
    watch.write(Watch.request.encode(watchCreate({ key, startRevision })))
    await new Promise<void>((resolve, reject) => {
      watch.onMessage = (message) => Watch.response.decode(message).events.length > 0 && resolve()
      watch.onEnd = ({ message }) =>
        reject(new HistoryError(`after the faults, ${node.name} serves no watch: ${message}`))
    })
    watch.cancel()
  }
}
