import type { Transport } from '@etcd-ts/grpc'
import type { ServerConfig, Supervisor, SupervisorPorts } from '@etcd-ts/server'
import type { LinkOptions } from '@etcd-ts/testkit'
import type { Node } from './sim-node.ts'

export type NetworkPorts = Pick<
  SupervisorPorts,
  'connect' | 'frontend' | 'metrics' | 'openTransport' | 'peerHttp'
>

export interface Started {
  readonly supervisor: Pick<Supervisor, 'phase' | 'stop'>
  readonly stopped: Promise<void>
}

/** What connects the members of a simulated cluster: messages (`SimPeerNetwork`) or bytes (`WireNetwork`). */
export interface ClusterNetwork {
  /** The numbers of completed and failed database transfers. */
  readonly transfers: { whole: number; broken: number }
  /** The maximum delay between two chunks of a database. */
  pieceDelayMsMax?: number
  setLinks(options: Partial<LinkOptions>): void
  cut(from: string, to: string): void
  partition(one: readonly string[], other: readonly string[]): void
  heal(): void
  /** Starts a member in the node's process. @param complete adds the other ports to the network's */
  start(
    node: Node,
    config: ServerConfig,
    complete: (ports: NetworkPorts) => SupervisorPorts,
  ): Promise<Started>
  /** A client's connection to the node's open member. Default: the client runs in the member's process. */
  transportTo?(node: Node, user: string): Transport
}
