import { Agent, type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http'
import type { Socket } from 'node:net'
import type { Barrier, Clock } from '@etcd-ts/platform'
import { hexId, raftpb } from '@etcd-ts/api'
import { type Message, MessageType } from '@etcd-ts/raft'
import type { PeerMetrics } from '../../common/metrics/index.ts'
import { Backoff } from './backoff.ts'
import { isFromCluster, type LocalIdentity, bootstrapHeaders, requestHeaders } from './compatibility.ts'
import { Deadline } from './deadline.ts'
import { BAD_CERTIFICATE, peerErrorText, saysBadCertificate } from './dial-error.ts'
import { FROM_REMOVED } from './message-check.ts'
import { IDLE_TIMEOUT_MS } from './stream-writer.ts'
import {
  type DialLimits,
  type PeerAddress,
  type PeerTls,
  type PeerAddresses,
  dialPeer,
} from './peer-address.ts'
import type { Logger } from '../../common/log/index.ts'
import type { PeerStatus } from './peer-status.ts'
import { readShortBody } from './bodies.ts'

const POSTERS = 4
const QUEUED_MESSAGES_MAX = 64
/**
 * Heartbeats are resent soon anyway, so they leave room for messages that are not. A dropped proposal costs its
 * client a full timeout.
 */
const QUEUED_HEARTBEATS_MAX = 16
const QUEUED_BYTES_MAX = 64 * 1024 * 1024
/** Shorter than `IDLE_TIMEOUT_MS`, so that a POST never races with the peer closing the idle connection. */
export const KEPT_IDLE_MS = IDLE_TIMEOUT_MS - 1000

export interface PipelineOptions {
  readonly local: LocalIdentity
  readonly addresses: PeerAddresses
  readonly tls: PeerTls | undefined
  readonly limits: DialLimits
  readonly barrier: Barrier
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: PeerMetrics
  /** Undefined for a member that is not in the applied membership yet. */
  readonly status: PeerStatus | undefined
  readonly onUnreachable: () => void
  readonly onRemoved: () => void
}

interface Post {
  readonly message: Message
  readonly sizeBound: number
}

/**
 * Sends each message as its own POST, a few concurrently, to a peer that has no stream. During backoff, messages fail
 * immediately without a connection attempt.
 */
export class Pipeline {
  readonly #options: PipelineOptions
  readonly #agents = new Map<PeerAddress, PipelineAgent>()
  readonly #backoff: Backoff
  #queue: Post[] = []
  #queuedBytes = 0
  readonly #posting = new Map<ClientRequest, Message>()
  #isStopped = false

  constructor(options: PipelineOptions) {
    this.#options = options
    this.#backoff = new Backoff(options.clock)
  }

  /** The oldest proposal whose POST has not ended. */
  get postedProposal(): Message | undefined {
    return [...this.#posting.values()].find(({ type }) => type === MessageType.MsgProp)
  }

  /** Lets the next message be sent immediately, because the peer is probably reachable again. */
  resetBackoff(): void {
    this.#backoff.reset()
  }

  /** @returns false if the message was dropped because the queue is full */
  send(message: Message, sizeBound: number): boolean {
    const queuedMax = isHeartbeat(message) ? QUEUED_HEARTBEATS_MAX : QUEUED_MESSAGES_MAX
    if (this.#isStopped || this.#queue.length >= queuedMax) return false
    if (this.#queuedBytes > 0 && this.#queuedBytes + sizeBound > QUEUED_BYTES_MAX) return false
    this.#queue.push({ message, sizeBound })
    this.#queuedBytes += sizeBound
    this.#postNext()
    return true
  }

  stop(): void {
    this.#isStopped = true
    this.#queue = []
    for (const request of this.#posting.keys()) request.destroy()
    for (const agent of this.#agents.values()) agent.destroy()
  }

  #postNext(): void {
    while (this.#posting.size < POSTERS && this.#queue.length > 0 && !this.#isStopped) {
      const address = this.#options.addresses.all[0]
      const post = this.#queue.shift()
      if (post === undefined) return
      this.#queuedBytes -= post.sizeBound
      if (address === undefined) this.#options.onUnreachable()
      else if (this.#backoff.waitMs > 0) this.#reportFailure(post.message)
      else
        this.#options.barrier.run(
          () => this.#post(post.message, address),
          () => this.#reportFailure(post.message),
        )
    }
  }

  #reportFailure({ type }: Message): void {
    const { metrics, onUnreachable } = this.#options
    metrics.sentFailures++
    if (type === MessageType.MsgApp) metrics.appends.failures++
    onUnreachable()
  }

  #post(message: Message, address: PeerAddress): void {
    this.#backoff.attempt()
    const body = raftpb.Message.encode(message)
    const isAppend = message.type === MessageType.MsgApp
    const { local, barrier, clock, metrics, status } = this.#options
    const startMs = clock.monotonicMs()
    const request = httpRequest({
      method: 'POST',
      path: '/raft',
      headers: {
        Host: address.authority,
        ...requestHeaders(local),
        ...bootstrapHeaders(local),
        'Content-Type': 'application/protobuf',
        'Content-Length': body.length,
      },
      agent: this.#agentOf(address),
    })
    this.#posting.set(request, message)
    const deadline = new Deadline(clock, IDLE_TIMEOUT_MS + this.#options.limits.connectTimeoutMs, () => {
      request.destroy(new Error('i/o timeout'))
    })
    const done = (error: unknown): void => {
      if (!this.#posting.delete(request)) return
      deadline.cancel()
      if (this.#isStopped) return
      if (error === undefined) {
        metrics.sentBytes += body.length
        if (isAppend) metrics.appends.succeeded(clock.monotonicMs() - startMs)
        this.#backoff.reset()
        status?.postEnded()
      } else {
        request.destroy()
        this.#options.addresses.failed(address)
        status?.postEnded(peerErrorText(error))
        this.#backoff.failed(error)
        this.#reportFailure(message)
      }
      this.#postNext()
    }
    barrier.guardEvents(request, () => request.destroy())
    request.once('error', done)
    request.once('response', (response) => {
      // The name may have led to another member. Only a new connection looks it up again.
      if (response.statusCode !== 204) request.shouldKeepAlive = false
      barrier.watch(readPostResponse(response, message, this.#options).then(done, done))
    })
    request.end(body)
  }

  #agentOf(address: PeerAddress): PipelineAgent {
    let agent = this.#agents.get(address)
    if (agent === undefined) {
      for (const [other, outdated] of this.#agents) {
        if (this.#options.addresses.all.includes(other)) continue
        outdated.destroy()
        this.#agents.delete(other)
      }
      agent = new PipelineAgent(address, this.#options)
      this.#agents.set(address, agent)
    }
    return agent
  }
}

function isHeartbeat({ type }: Message): boolean {
  return type === MessageType.MsgHeartbeat || type === MessageType.MsgHeartbeatResp
}

/** Calls `onRemoved` if this member has been removed. @returns the error, or undefined if the peer accepted */
export async function readPostResponse(
  response: IncomingMessage,
  posted: Message,
  { local, logger, onRemoved }: Pick<PipelineOptions, 'local' | 'logger' | 'onRemoved'>,
): Promise<Error | undefined> {
  const body = await readShortBody(response)
  if (saysBadCertificate(response.headers)) return new Error(BAD_CERTIFICATE)
  switch (response.statusCode) {
    case 204:
      return undefined
    case 412:
      if (body.trimEnd() === 'cluster ID mismatch')
        logger.error('request sent was ignored due to cluster ID mismatch', {
          'remote-peer-id': hexId(posted.to),
          'remote-peer-cluster-id': response.headers['x-etcd-cluster-id'] ?? '',
          'local-member-cluster-id': hexId(local.clusterId),
        })
      return new Error(body)
    case 403:
      // A 403 from a proxy, or from an unrelated process at a stale address, must not stop this member.
      if (!isFromCluster(response.headers, local)) break
      // Some releases also respond with 403 to a message for another member, or one forwarded for a removed member.
      if (posted.from !== local.memberId || !body.includes(FROM_REMOVED)) return new Error(body)
      onRemoved()
      return new Error('the member has been permanently removed from the cluster')
    case undefined:
    default:
  }
  return new Error(`unexpected http status ${response.statusCode} while posting`)
}

/** A small pool of keep-alive connections to one address. */
class PipelineAgent extends Agent {
  readonly #address: PeerAddress
  readonly #options: PipelineOptions

  constructor(address: PeerAddress, options: PipelineOptions) {
    super({ keepAlive: true, maxSockets: POSTERS, maxFreeSockets: POSTERS, timeout: KEPT_IDLE_MS })
    this.#address = address
    this.#options = options
  }

  override createConnection(): Socket {
    const { tls, limits, clock } = this.#options
    return dialPeer(this.#address, tls, limits, clock)
  }
}
