import { etcdserverpb } from '@etcd-ts/api'
import { Code, type Status } from '@etcd-ts/grpc'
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
import { METRICS_PORT, probe } from './probe-check.ts'
import type { WireClient } from './wire-client.ts'
import { LARGE_KEY, wireFaults } from './wire-faults.ts'
import { WireNetwork } from './wire-network.ts'

const { Watch } = etcdserverpb.WatchService

/** These reject the last writes, or spend their time on the state machine, which `ClusterSimulation` covers. */
const LEFT_OUT: readonly Feature[] = [
  'alarms',
  'corruptAlarms',
  'quota',
  'bulk',
  'manyKeys',
  'indexChecks',
  'collidingIds',
  'finestSlices',
]
/** By then, every connection from the time of the faults has recovered or timed out. */
const QUIET_MS = 10_000

/** The cluster simulation with whole members, which talk to their peers and clients in bytes. */
export class WholeSimulation extends ClusterSimulation {
  readonly #network = this.cluster.network as WireNetwork
  #keys = 0

  constructor(seed: number, { trace }: Pick<SimulationOptions, 'trace'> = {}) {
    const random = new SeededRandom(seed).fork()
    super(seed, {
      trace,
      members: random.chance(0.1) ? 5 : 3,
      features: chooseFeatures(random).filter((feature) => !LEFT_OUT.includes(feature) && random.chance(0.7)),
      flags: [
        // The slowest at which a lease may have the model's TTL of one second.
        '--heartbeat-interval=130',
        '--election-timeout=650',
        `--listen-metrics-urls=http://0.0.0.0:${METRICS_PORT}`,
        `--max-unread-response-bytes=${random.pick([200_000, 200_000, 100_000_000])}`,
      ],
      network: (cluster) => new WireNetwork(cluster),
      entered: (node) => this.#probe(node),
    })
  }

  override async survive(): Promise<void> {
    try {
      await super.survive()
    } finally {
      await this.cluster.close()
    }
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
      [1, () => this.#probe(random.pick(cluster.nodes))],
    )
    const ms = random.pick([3000, 9000])
    const using = this.useFor(ms, 15)
    await disturb(cluster, ms, { features, paceMs: ms / 10, more })
    await cluster.settle('the last call', using)
    const endedMs = cluster.clock.monotonicMs()
    await cluster.rejoin()
    await cluster.pass(endedMs + QUIET_MS - cluster.clock.monotonicMs())
    await cluster.rejoin()
    await this.#checkService()
  }

  #probe(node: Node): void {
    const { cluster } = this
    if (!node.isUp || node.phase === undefined) return
    // Rendering the metrics costs as much as a second of simulated time.
    const path = cluster.random.chance(0.08) ? '/metrics' : '/livez'
    probe(cluster, this.#network, node, path).then(
      (phase) => phase && this.count(`${path} while ${phase}`),
      (error: unknown) => cluster.fail(error),
    )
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
