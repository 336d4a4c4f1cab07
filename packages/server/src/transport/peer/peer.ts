import type { ServerResponse } from 'node:http'
import type { Socket } from 'node:net'
import { hexId } from '@etcd-ts/api'
import { BackendError, type DatabaseExport } from '@etcd-ts/backend'
import { type Message, MessageType } from '@etcd-ts/raft'
import { AppendDecoder, AppendEncoder, messageSizeBound } from './append-stream.ts'
import { Backoff } from './backoff.ts'
import { StreamReader, type StreamType, streamTitles } from './stream-reader.ts'
import { MessageDecoder, MessageEncoder } from './message-stream.ts'
import { StreamWriter } from './stream-writer.ts'
import { PeerStatus } from './peer-status.ts'
import type { PeerContext } from './peer-context.ts'
import { Pipeline } from './pipeline.ts'
import { Prober } from './probing.ts'
import { postSnapshot } from './snapshot-post.ts'
import { PeerAddresses } from './peer-address.ts'
import type { PeerRelease } from '../../consensus/membership/peer-releases.ts'
import type { PeerMetrics } from '../../common/metrics/index.ts'
import { holdsV2Call } from '../../consensus/raft/v2-entries.ts'

const DROPPED = 'dropped internal Raft message since sending buffer is full'
/** Minimum interval between warnings about dropped messages. */
const DROP_REPORT_INTERVAL_MS = 10_000

/**
 * A remote member and all connections to it: two incoming streams, which this member dials; two outgoing streams,
 * which the peer dials; and a pipeline of POSTs as the fallback while there is no outgoing stream.
 */
export class Peer {
  readonly id: bigint
  readonly status: PeerStatus
  readonly metrics: PeerMetrics
  readonly #context: PeerContext
  readonly #addresses: PeerAddresses
  readonly #pipeline: Pipeline
  readonly #readers: readonly StreamReader[]
  readonly #snapshotBackoff: Backoff
  #prober: Prober
  #appends: StreamWriter | undefined
  #messages: StreamWriter | undefined
  readonly #stopped = new AbortController()
  #dropReportedMs = -Infinity

  constructor(id: bigint, urls: readonly string[], context: PeerContext) {
    this.id = id
    this.#context = context
    this.#addresses = new PeerAddresses(urls)
    this.#snapshotBackoff = new Backoff(context.clock)
    this.metrics = context.metricsOf(id)
    this.metrics.known = true
    this.status = new PeerStatus({
      id: hexId(id),
      clock: context.clock,
      logger: context.logger,
      metrics: this.metrics,
      isReading: () => this.#readers.some(({ isOpen }) => isOpen),
      isWriting: () => this.#messages !== undefined,
    })
    const onRemoved = (): void => context.removedFromCluster(id)
    const common = {
      local: context.local,
      addresses: this.#addresses,
      status: this.status,
      tls: context.tls,
      limits: context.limits,
      barrier: context.barrier,
      clock: context.clock,
      logger: context.logger,
      metrics: this.metrics,
      foreignPeers: context.foreignPeers,
      onConnected: (release: PeerRelease) => context.peerReleases.connected(id, release),
      onRemoved,
      onRefused: () => this.#reportIfExited(),
      onLargeRead: () => context.countLargeRead(),
    }
    const receiver = (record?: string) => (message: Message) => context.receive(message, id, record)
    const newDecoders = {
      msgappv2: (record?: string) => new AppendDecoder(context.local.memberId, id, receiver(record)),
      message: (record?: string) => new MessageDecoder(receiver(record)),
    }
    this.#pipeline = new Pipeline({ ...common, onUnreachable: () => context.reportUnreachable(id) })
    this.#readers = (['msgappv2', 'message'] as const).map(
      (type) => new StreamReader({ ...common, type, remoteId: id, newDecoder: newDecoders[type] }),
    )
    this.#prober = this.#newProber()
  }

  /** Replaces the peer's URLs. Existing connections stay open. */
  update(urls: readonly string[]): void {
    this.#addresses.replace(urls)
    this.#prober.stop()
    this.#prober = this.#newProber()
    this.#resetBackoff()
  }

  #resetBackoff(): void {
    for (const reader of this.#readers) reader.resetBackoff()
    this.#pipeline.resetBackoff()
    this.#snapshotBackoff.reset()
  }

  get postedProposal(): Message | undefined {
    return this.#messages === undefined ? this.#pipeline.postedProposal : undefined
  }

  get isCongested(): boolean {
    return this.#messages?.isCongested === true
  }

  send(message: Message): void {
    const stream = (message.type === MessageType.MsgApp ? this.#appends : undefined) ?? this.#messages
    if (this.#trySend(message, stream)) return
    this.metrics.sentFailures++
    this.#context.reportUnreachable(this.id)
    const { clock, logger } = this.#context
    const fields = {
      'message-type': message.type,
      'remote-peer-id': hexId(this.id),
      'remote-peer-active': this.status.sinceMs !== undefined,
    }
    // The short queue of POSTs fills whenever a peer listens but is still starting, which says nothing about the network.
    // Only a proposal is not sent again.
    if (stream === undefined && message.type !== MessageType.MsgProp) return logger.debug(DROPPED, fields)
    if (clock.monotonicMs() - this.#dropReportedMs < DROP_REPORT_INTERVAL_MS) return
    this.#dropReportedMs = clock.monotonicMs()
    logger.warn(stream === undefined ? DROPPED : `${DROPPED} (overloaded network)`, fields)
  }

  #trySend(message: Message, stream: StreamWriter | undefined): boolean {
    const isAppend = message.type === MessageType.MsgApp
    // A POST reaches whatever listens at the peer's URL by now, which could be an etcd that a v2 call would crash.
    if (stream === undefined && !this.status.isIdentified && message.entries.some(holdsV2Call)) return true
    const sizeBound = messageSizeBound(message)
    if (!isAppend) return stream?.send(message, sizeBound) ?? this.#pipeline.send(message, sizeBound)
    const startMs = this.#context.clock.monotonicMs()
    this.#context.appendsSent.record(sizeBound, startMs)
    if (stream === undefined) return this.#pipeline.send(message, sizeBound)
    const isSent = stream.send(message, sizeBound)
    if (isSent) this.metrics.appends.succeeded(this.#context.clock.monotonicMs() - startMs)
    else this.metrics.appends.failures++
    return isSent
  }

  /** Reports a POST from the peer, before its message is delivered. */
  posted(release: PeerRelease): void {
    this.#context.peerReleases.connected(this.id, release)
    this.status.isIdentified = true
    this.status.requested()
  }

  /** The response to the peer's stream request becomes the outgoing stream of that type, replacing any other. */
  attach(type: StreamType, release: PeerRelease, response: ServerResponse, socket: Socket): void {
    const { clock, logger, local, peerReleases } = this.#context
    peerReleases.connected(this.id, release)
    const previous = type === 'msgappv2' ? this.#appends : this.#messages
    const fields = {
      'stream-writer-type': streamTitles[type],
      'local-member-id': hexId(local.memberId),
      'remote-peer-id': hexId(this.id),
    }
    const stream: StreamWriter = new StreamWriter(response, socket, {
      encoder: type === 'msgappv2' ? new AppendEncoder() : new MessageEncoder(),
      barrier: this.#context.barrier,
      clock,
      metrics: this.metrics,
      onClosed: (lostMessages, error) => {
        const isCurrent = this.#appends === stream || this.#messages === stream
        if (isCurrent) {
          if (type === 'msgappv2') this.#appends = undefined
          else this.#messages = undefined
          logger.warn('lost TCP streaming connection with remote peer', { ...fields, error })
          this.status.streamClosed(`write ${streamTitles[type]}`, error)
          this.#reportIfExited()
        }
        if (!lostMessages || this.#stopped.signal.aborted) return
        this.metrics.sentFailures++
        this.#context.reportUnreachable(this.id)
      },
    })
    if (type === 'msgappv2') this.#appends = stream
    else this.#messages = stream
    previous?.close()
    // A peer dials its streams as soon as it starts or its network recovers, so it is probably reachable again.
    this.#resetBackoff()
    this.status.requested()
    logger.info('established TCP streaming connection with remote peer', fields)
  }

  /** Sends a snapshot. Always closes `database`. @returns whether the peer accepted it */
  async sendSnapshot(message: Message, database: DatabaseExport): Promise<boolean> {
    const backoff = this.#snapshotBackoff
    backoff.attempt()
    if (await this.#postSnapshot(message, database)) {
      backoff.reset()
      return true
    }
    backoff.failed()
    // Raft retries one heartbeat after a failure is reported, so the backoff is applied by delaying the report.
    if (backoff.waitMs > 0) await this.#context.clock.sleep(backoff.waitMs, this.#stopped.signal)
    return false
  }

  async #postSnapshot(message: Message, database: DatabaseExport): Promise<boolean> {
    const { local, tls, limits, clock, logger } = this.#context
    const address = this.#addresses.all[0]
    const fields = {
      'snapshot-index': message.snapshot?.metadata.index,
      'remote-peer-id': hexId(this.id),
      // The length of a stream of rows is known only at its end.
      bytes: database.sizeBytes ?? database.fileBytes,
      format: database.format,
    }
    if (address === undefined) {
      database.close()
      return false
    }
    const counters = this.metrics.snapshotsSent
    const startMs = clock.monotonicMs()
    let sentBytes = 0
    counters.inFlight++
    logger.info('sending database snapshot', fields)
    try {
      await postSnapshot(message, database, {
        local,
        address,
        tls,
        limits,
        clock,
        logger,
        signal: this.#stopped.signal,
        onRemoved: () => this.#context.removedFromCluster(this.id),
        onSent: (sizeBytes) => {
          sentBytes += sizeBytes
          this.metrics.sentBytes += sizeBytes
        },
      })
      counters.successes++
      counters.seconds.observe((clock.monotonicMs() - startMs) / 1000)
      logger.info('sent database snapshot', { ...fields, bytes: database.sizeBytes ?? sentBytes })
      return true
    } catch (error) {
      counters.failures++
      this.metrics.sentFailures++
      if (this.#stopped.signal.aborted) return false
      logger.warn('failed to send database snapshot', { ...fields, error })
      // The export has failed, which says nothing about the peer.
      if (error instanceof BackendError) return false
      this.#addresses.failed(address)
      this.status.failed('post snapshot', error instanceof Error ? error.message : String(error))
      this.#context.reportUnreachable(this.id)
      return false
    } finally {
      counters.inFlight--
    }
  }

  /**
   * Reports that the peer's process has exited, once both outgoing streams are closed and both dials were refused. A
   * network partition does not look like this: it causes timeouts rather than refusals, and the streams reconnect
   * when it heals.
   */
  #reportIfExited(): void {
    const hasStream = this.#appends !== undefined || this.#messages !== undefined
    if (hasStream || this.#stopped.signal.aborted) return
    if (this.#readers.every(({ isRefused }) => isRefused)) this.#context.reportGone(this.id)
  }

  stop(): void {
    this.metrics.known = false
    this.#stopped.abort()
    this.#prober.stop()
    for (const reader of this.#readers) reader.stop()
    const streams = [this.#appends, this.#messages]
    this.#appends = undefined
    this.#messages = undefined
    for (const stream of streams) stream?.close()
    this.#pipeline.stop()
    this.status.end()
  }

  #newProber(): Prober {
    const { http, barrier, clock, logger } = this.#context
    return new Prober({
      id: hexId(this.id),
      addresses: this.#addresses,
      metrics: this.metrics,
      http,
      barrier,
      clock,
      logger,
    })
  }
}
