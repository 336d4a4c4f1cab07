import type { IncomingMessage, ServerResponse } from 'node:http'
import type { etcdts } from '@etcd-ts/api'
import type { DatabaseExport } from '@etcd-ts/backend'
import type { Message } from '@etcd-ts/raft'

/**
 * The transport between members, implemented over HTTP in `peer/`. No method blocks. Every queue is bounded; a
 * message that does not fit is dropped and the peer is reported unreachable, which is safe because Raft retransmits.
 */
export interface PeerTransport {
  /** Counts the reads from peers that were too large for heartbeats alone. It shows that a large entry is arriving. */
  readonly largeReads: number
  /** Starts the streams, pipeline and probes for a member. No-op if the id is known. */
  addPeer(id: bigint, peerUrls: readonly string[]): void
  /** Adds a member that is not in the applied membership yet. Messages to it use only the pipeline. */
  addRemote(id: bigint, peerUrls: readonly string[]): void
  updatePeer(id: bigint, peerUrls: readonly string[]): void
  removePeer(id: bigint): void
  removeAllPeers(): void
  /** Queues messages by recipient and drops those for unknown members. `MsgSnap` must go through `sendSnapshot`. */
  send(messages: readonly Message[]): void
  /** Sends a `MsgSnap` with its database. @returns whether the peer accepted both */
  sendSnapshot(message: Message, database: DatabaseExport): Promise<boolean>
  /** Monotonic time since which the peer has been continuously reachable, or undefined if it is unreachable. */
  activeSinceMs(id: bigint): number | undefined
  /** The members of other clusters that keep dialling this one, or that it reaches in place of a peer. */
  foreignPeers(): etcdts.ForeignPeer[]
  /** Whether the stream that carries proposals to the peer has a backlog, so that more should wait. */
  isCongested(id: bigint): boolean
  /** While there is no stream to the peer, the oldest proposal that is on its way there. */
  postedProposal(id: bigint): Message | undefined
  /** Serves a peer's request. @returns false if the path does not belong to the transport */
  handle(request: IncomingMessage, response: ServerResponse): boolean
  stop(): Promise<void>
}
