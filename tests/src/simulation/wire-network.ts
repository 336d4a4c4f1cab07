import {
  type Logger,
  type ServerConfig,
  type SupervisorPorts,
  createMetrics,
  serveMember,
  setVerifiedNames,
} from '@etcd-ts/server'
import { type Route, type SimSocket, SimTcp, type SocketOwner } from '@etcd-ts/testkit'
import type { Node } from './sim-node.ts'
import { ProbeCheck, type ProbedCluster } from './probe-check.ts'
import { WireClient } from './wire-client.ts'

const CLIENT_ROUTE: Route = { delayMaxMs: 1 }

const hostOf = (address: string): string => address.split(':')[0]!
export const isMemberHost = (host = ''): boolean => /^m\d/.test(host)

/** What the network needs of a `SimCluster`. */
interface Cluster extends ProbedCluster {
  readonly nodes: readonly Node[]
  loggerOf(node: Node): Logger
}

/** Runs `serveMember`, as the `etcd` program does, on simulated TCP. A client's host has the name of its user. */
export class WireNetwork {
  readonly tcp: SimTcp
  readonly probes: ProbeCheck
  readonly clients = new Set<WireClient>()
  readonly #cluster: Cluster
  readonly #clientProcess: SocketOwner
  readonly #routes = new Map<string, Route>()
  #peerRoute: Route = {}

  /** @param shared the network of another cluster, whose routes then apply */
  constructor(cluster: Cluster, shared?: WireNetwork) {
    const { clock, random } = cluster
    this.#cluster = cluster
    this.#clientProcess = { clock, isAlive: true, whenAwake: (run) => run(), onDeath() {} }
    this.probes = new ProbeCheck(cluster, (node, port) => this.#dial('prober', node, port))
    this.tcp =
      shared?.tcp ??
      new SimTcp(clock, random.fork(), (from, to) => {
        // Without a delay, a probe also meets the short phases.
        if (from === 'prober' || to === 'prober') return {}
        const usual = isMemberHost(from) && isMemberHost(to) ? this.#peerRoute : CLIENT_ROUTE
        return this.#routes.get(`${from} ${to}`) ?? usual
      })
  }

  setLinks(route: Route): void {
    this.#peerRoute = route
  }

  /** Lasts until `heal`, or until the returned function is called. */
  setRoute(from: string, to: string, route: Route): () => void {
    this.#routes.set(`${from} ${to}`, route)
    return () => this.#routes.delete(`${from} ${to}`)
  }

  /** Holds up the bytes in one direction. TCP delivers them after `heal`, unless the connection has closed by then. */
  cut(from: string, to: string): void {
    this.setRoute(hostOf(from), hostOf(to), { lossProbability: 1 })
  }

  partition(one: readonly string[], other: readonly string[]): void {
    for (const a of one) {
      for (const b of other) {
        this.cut(a, b)
        this.cut(b, a)
      }
    }
  }

  /** Resets the connections between a member and its peers, which loses the messages in flight. */
  resetConnections({ name }: Node): void {
    for (const socket of this.tcp.sockets) {
      const ends = [socket.localAddress, socket.remoteAddress]
      if (ends.includes(name) && ends.every(isMemberHost)) socket.vanish()
    }
  }

  /** Cuts a member off until `heal`. Unlike after `partition`, no stream then delivers the entries that it has missed. */
  disconnect(node: Node): void {
    const others = this.#cluster.nodes.filter((other) => other !== node).map(({ address }) => address)
    this.partition([node.address], others)
    this.resetConnections(node)
  }

  heal(): void {
    this.#routes.clear()
    this.tcp.names.clear()
  }

  /** Starts a member in the node's process. @param complete replaces the ports that are not the network's */
  start(
    node: Node,
    config: ServerConfig,
    complete: (ports: SupervisorPorts) => SupervisorPorts,
  ): ReturnType<typeof serveMember> {
    const process = node.process!
    return serveMember(config, {
      disk: process.disk,
      clock: process.clock,
      logger: this.#cluster.loggerOf(node),
      // Stands in for a client certificate.
      connected: (socket) => setVerifiedNames(socket, [socket.remoteAddress ?? '']),
      removed() {},
      fatal() {},
      simulation: {
        network: this.tcp.networkOf(node.name, process),
        metrics: createMetrics({ ofProcess: () => [] }),
        adapt: (ports) => {
          // The real timers of node:http would keep a dead member in memory.
          process.onDeath(() => queueMicrotask(() => ports.frontend.close()))
          // Salvage reads LMDB's pages from the real disk.
          return { ...complete(ports), salvage: undefined }
        },
      },
    })
  }

  /** Dials a member by its address, so that a client always knows which member responds. */
  #dial(from: string, { name }: Node, port: number): SimSocket {
    return this.tcp.dial(from, this.#clientProcess, { delayMs: 0, host: name }, port)
  }

  transportTo(node: Node, user: string): WireClient {
    const client = new WireClient(node, user, this.#cluster.clock, () => this.#dial(user, node, 2379))
    this.clients.add(client)
    // The history holds a response against the state of one run of a member, so no call may reach the next.
    node.running!.over.addEventListener('abort', () => {
      this.clients.delete(client)
      client.grpc.close()
    })
    return client
  }
}
