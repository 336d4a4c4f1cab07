/** Liveness: after random faults, only a quorum is healed, and all other faults stay for ever. */
import { etcdserverpb } from '@etcd-ts/api'
import { Code, GrpcError } from '@etcd-ts/grpc'
import { HistoryError, type Route, SeededRandom, toBytes, watchCreate } from '@etcd-ts/testkit'
import { SimCluster } from '../sim-cluster.ts'
import type { Node } from '../sim-node.ts'
import type { WireNetwork } from '../wire-network.ts'

const { Put, Range } = etcdserverpb.KVService
const { Watch } = etcdserverpb.WatchService

/** Connections from the time of the faults take 5 s to time out, and several members may have to step aside in turn. */
const BOUND_MS = 30_000
const REQUEST_MS = 3000
/** The request timeout. Syncs of less than two election timeouts are no stall, and a request can wait for several. */
const SLOW_DISK_REQUEST_MS = 7000
/** The quorum has to serve in this many rounds in a row. */
const ROUNDS = 3
const FOR_EVER_MS = 3_600_000
const key = toBytes('key')
/** Larger than a packet. */
const PUT = Put.request.encode({ key, value: new Uint8Array(2000) })
const ROUTES: readonly Route[] = [
  { lossProbability: 1 },
  { lossProbability: 0.6 },
  { bytesMax: 1400 },
  { delayMinMs: 20, delayMaxMs: 200 },
]

export class LivenessSimulation {
  readonly cluster: SimCluster
  readonly #network: WireNetwork
  #quorum: readonly Node[] = []
  /** End the faults within the quorum. */
  readonly #cures: (() => void)[] = []

  constructor(seed: number, trace?: (text: string) => void) {
    this.cluster = new SimCluster(seed, {
      trace,
      members: new SeededRandom(seed).fork().chance(0.2) ? 5 : 3,
      // Without pre-vote, a member that can only send deposes every leader, as in etcd.
      flags: ['--pre-vote=true', '--heartbeat-interval=200', '--election-timeout=1000'],
      pendingBytesMax: 5000,
      hasWireClients: true,
    })
    this.#network = this.cluster.network
  }

  /** @returns how long the quorum took to begin serving steadily */
  async survive(): Promise<number> {
    const { cluster } = this
    const { random, nodes, clock } = cluster
    try {
      cluster.found()
      await cluster.rejoin()
      const outside = new Set(random.chance(0.5) ? [cluster.leader!] : [])
      while (outside.size < (nodes.length - 1) / 2) outside.add(random.pick(nodes))
      this.#quorum = nodes.filter((node) => !outside.has(node))
      const more = Array.from({ length: random.below(4) }, () => random.pick(nodes))
      for (const node of [...more, ...outside]) {
        this.#inject(node)
        for (const each of cluster.serving) void each.running!.call(Put.path, PUT)
        await cluster.pass(random.below(1500))
      }
      cluster.note(`healed: ${this.#quorum.map(({ name }) => name).join()}`)
      for (const cure of this.#cures) cure()
      const healedMs = clock.monotonicMs()
      let tookMs = 0
      for (let good = 0; good < ROUNDS; good++) {
        const complaint = await cluster.settle('a round', this.#round())
        await cluster.pass(300)
        if (complaint === undefined) continue
        cluster.note(complaint)
        good = -1
        tookMs = clock.monotonicMs() - healedMs
        if (tookMs > BOUND_MS) throw new HistoryError(`${complaint}: ${cluster.describe()}`)
      }
      return tookMs
    } finally {
      await cluster.close()
    }
  }

  #inject(node: Node): void {
    const { cluster } = this
    const { random } = cluster
    const { name, process } = node
    const isCured = this.#quorum.includes(node)
    const kind = random.pick([
      'links',
      'links',
      'links',
      'sync',
      'sync',
      'full',
      'name',
      'pause',
      'kill',
    ] as const)
    cluster.note(`${name} has the fault "${kind}"`)
    if (kind === 'links') this.#breakLinks(node)
    else if (kind === 'pause') process?.pause()
    else if (kind === 'kill') process?.die()
    else if (kind === 'name') this.#network.tcp.names.set(name, { delayMs: Infinity, host: undefined })
    else if (kind === 'full')
      node.diskFault = ({ operation }) =>
        /write|commit|rename/.test(operation) ? { code: 'ENOSPC' } : undefined
    else {
      const slow = random.pick([/sync/, /commit/, /sync|commit/])
      const latencyMs = random.pick([1500, 4000, isCured ? 6000 : FOR_EVER_MS])
      cluster.note(`${slow} takes ${latencyMs} ms`)
      node.diskFault = ({ operation }) => (slow.test(operation) ? { latencyMs } : undefined)
    }
    if (!isCured) return
    this.#cures.push(() => {
      node.diskFault = undefined
      this.#network.tcp.names.delete(name)
      process?.resume()
      cluster.restart(node)
    })
  }

  #breakLinks(node: Node): void {
    const { random, nodes } = this.cluster
    const route = random.pick(ROUTES)
    const directions = random.pick([[true], [false], [true, false]])
    for (const other of nodes.filter((each) => each !== node && random.chance(0.8)))
      for (const isOutgoing of directions) {
        const [from, to] = isOutgoing ? [node, other] : [other, node]
        this.cluster.note(`${from.name} to ${to.name}: ${JSON.stringify(route)}`)
        const undo = this.#network.setRoute(from.name, to.name, route)
        if (this.#quorum.includes(from) && this.#quorum.includes(to)) this.#cures.push(undo)
      }
  }

  /**
   * A working leader outside the quorum stays, although some of the quorum may not reach it. Otherwise all of the quorum must serve.
   *
   * @returns what is wrong, if anything
   */
  async #round(): Promise<string | undefined> {
    const { nodes } = this.cluster
    const states = await Promise.all(nodes.map((node) => this.#stateOf(node)))
    const liar = nodes[states.indexOf('lies')]
    if (liar !== undefined) return `${liar.name} is ready, but does not serve`
    const serving = this.#quorum.filter((node) => states[nodes.indexOf(node)] === 'serves')
    const needed = this.#quorum.includes(this.cluster.leader!) ? this.#quorum.length : 1
    return serving.length < needed ? `${serving.length} members of the quorum serve` : undefined
  }

  async #stateOf(node: Node): Promise<'serves' | 'unready' | 'lies'> {
    if (!node.isUp || node.running === undefined) return 'unready'
    const wasReady = this.#network.probes.isReady(node)
    if (await this.#serves(node)) return 'serves'
    return (await wasReady) && (await this.#network.probes.isReady(node)) ? 'lies' : 'unready'
  }

  /** Tries a write, a read and a watch. */
  async #serves(node: Node): Promise<boolean> {
    const { grpc } = this.#network.transportTo(node, 'root')
    const options = { deadlineMs: node.diskFault === undefined ? REQUEST_MS : SLOW_DISK_REQUEST_MS }
    try {
      const { header } = Put.response.decode(await grpc.unary(Put.path, PUT, options))
      const { kvs } = Range.response.decode(
        await grpc.unary(Range.path, Range.request.encode({ key }), options),
      )
      if (kvs[0]!.modRevision < header!.revision) throw new HistoryError(`${node.name} serves a stale read`)
      const watch = grpc.stream(Watch.path, options)
      watch.write(Watch.request.encode(watchCreate({ key: 'key', startRevision: header!.revision })))
      return await new Promise((resolve) => {
        watch.onMessage = (message) => Watch.response.decode(message).events.length > 0 && resolve(true)
        watch.onEnd = () => resolve(false)
      })
    } catch (error) {
      if (!(error instanceof GrpcError) || error.code === Code.Internal) throw error
      return false
    } finally {
      grpc.close()
    }
  }
}
