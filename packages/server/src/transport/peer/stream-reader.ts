import type { Socket } from 'node:net'
import { hexId } from '@etcd-ts/api'
import { readBorrowed } from '@etcd-ts/platform/sockets'
import type { Barrier, Clock, Timer } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { PeerRelease } from '../../consensus/membership/peer-releases.ts'
import type { PeerMetrics } from '../../common/metrics/index.ts'
import { Backoff, PAUSE_MAX_MS } from './backoff.ts'
import {
  bootstrapRecordOf,
  isFromCluster,
  type LocalIdentity,
  releaseOf,
  requestHeaders,
  supportsStreams,
} from './compatibility.ts'
import { Deadline } from './deadline.ts'
import { BAD_CERTIFICATE, isConnectionRefused, peerErrorText, saysBadCertificate } from './dial-error.ts'
import type { ForeignPeers } from './foreign-peers.ts'
import { IDLE_TIMEOUT_MS } from './stream-writer.ts'
import { ProtocolError } from './message-check.ts'
import {
  type DialLimits,
  type PeerAddress,
  type PeerTls,
  type PeerAddresses,
  dialPeer,
} from './peer-address.ts'
import type { PeerStatus } from './peer-status.ts'
import { type ResponseHead, ResponseParser } from './response-parser.ts'

const REDIAL_MIN_MS = 100
/** How much of a refusal's body is logged. */
const REFUSAL_CHARACTERS_MAX = 1024
/** Less than a full packet on any link. */
const LARGE_READ_BYTES = 512

interface Attempt {
  isOver: boolean
  /** When the peer accepted the stream; undefined until then. */
  establishedMs: number | undefined
}

/** `msgappv2` carries only `MsgApp`; `message` carries everything else. */
export type StreamType = 'msgappv2' | 'message'

/** The names that etcd uses for the stream types in its log. */
export const streamTitles: Readonly<Record<StreamType, string>> = {
  msgappv2: 'stream MsgApp v2',
  message: 'stream Message',
}

const endpoints: Readonly<Record<StreamType, string>> = { msgappv2: 'msgapp', message: 'message' }

/** Consumes the chunks of a stream, and copies what it keeps. `push` throws ProtocolError if the stream is malformed. */
export interface FrameDecoder {
  push(chunk: Uint8Array): void
}

export interface StreamReaderOptions {
  readonly type: StreamType
  readonly local: LocalIdentity
  readonly remoteId: bigint
  readonly addresses: PeerAddresses
  readonly status: PeerStatus
  readonly tls: PeerTls | undefined
  readonly limits: DialLimits
  readonly barrier: Barrier
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: PeerMetrics
  readonly foreignPeers: ForeignPeers
  readonly newDecoder: (bootstrapRecord: string | undefined) => FrameDecoder
  readonly onConnected: (release: PeerRelease) => void
  readonly onRemoved: () => void
  readonly onRefused: () => void
  readonly onLargeRead: () => void
}

/** The receiving end of a stream. Dials the peer, decodes messages, and redials with backoff. */
export class StreamReader {
  /** Whether the last dial failed with ECONNREFUSED. */
  isRefused = false
  /** Whether the peer has accepted the stream, and it has neither closed nor timed out. */
  isOpen = false
  readonly #options: StreamReaderOptions
  #socket: Socket | undefined
  readonly #backoff: Backoff
  /** Set while waiting to redial. */
  #timer: Timer | undefined
  #isStopped = false
  #lastDialError = ''

  constructor(options: StreamReaderOptions) {
    this.#options = options
    this.#backoff = new Backoff(options.clock, REDIAL_MIN_MS)
    this.#dial()
  }

  /** Shortens the current backoff, because the peer is probably reachable again. */
  resetBackoff(): void {
    this.#backoff.reset()
    if (this.#timer === undefined) return
    this.#timer.cancel()
    this.#dialLater()
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    this.#socket?.destroy()
  }

  #dialLater(): void {
    if (this.#isStopped) return
    this.#timer = this.#options.clock.setTimer(this.#backoff.waitMs, () => this.#dial())
  }

  #dial(): void {
    this.#options.barrier.run(
      () => this.#connect(),
      () => {
        this.#socket?.destroy()
        this.#backoff.failed()
        this.#dialLater()
      },
    )
  }

  #connect(): void {
    const { type, local, remoteId, addresses, tls, limits, clock } = this.#options
    this.#timer = undefined
    this.#backoff.attempt()
    const address = addresses.all[0]
    if (address === undefined) {
      this.#dialLater()
      return
    }
    const headers = {
      Host: address.authority,
      ...requestHeaders(local),
      'X-Raft-To': hexId(remoteId),
      Connection: 'close',
    }
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`)
    const request = `GET /raft/stream/${endpoints[type]}/${hexId(local.memberId)} HTTP/1.1\r\n${lines.join('')}\r\n`
    this.#socket = dialPeer(address, tls, limits, clock)
    this.#follow(this.#socket, request, address)
  }

  /** Handles one connection attempt until it fails or its stream closes, then schedules the next. */
  #follow(socket: Socket, request: string, address: PeerAddress): void {
    const { clock, addresses, metrics, limits } = this.#options
    const attempt: Attempt = { isOver: false, establishedMs: undefined }
    let deadline: Deadline | undefined
    const fail = (error: unknown): void => {
      if (attempt.isOver) return
      attempt.isOver = true
      this.isOpen = false
      deadline?.cancel()
      socket.destroy()
      if (this.#isStopped) return
      const { establishedMs } = attempt
      // A stream that closes right after it was established counts as a failed attempt.
      if (establishedMs !== undefined && clock.monotonicMs() - establishedMs >= PAUSE_MAX_MS)
        this.#backoff.reset()
      else this.#backoff.failed(error)
      this.#dialLater()
      if (establishedMs !== undefined) {
        this.#reportLoss(error)
        return
      }
      addresses.failed(address)
      this.#reportDial(peerErrorText(error))
      this.isRefused = isConnectionRefused(error)
      if (this.isRefused) this.#options.onRefused()
    }
    const expireAfter = (idleMs: number): void => {
      deadline?.cancel()
      if (!attempt.isOver) deadline = new Deadline(clock, idleMs, () => fail(new Error('i/o timeout')))
    }
    let hasRead = false
    const parser = this.#newParser(attempt, address, fail)
    readBorrowed(socket, (bytes) => {
      if (attempt.isOver || this.#isStopped) return
      if (hasRead) deadline?.renew()
      else expireAfter(IDLE_TIMEOUT_MS)
      hasRead = true
      try {
        parser.push(bytes)
      } catch (error) {
        if (!(error instanceof ProtocolError)) this.#options.barrier.report(error)
        if (attempt.establishedMs !== undefined) metrics.receivedFailures++
        fail(error)
      }
    })
    socket.on('error', fail)
    socket.once('end', () => {
      if (!parser.close()) fail(new Error(attempt.establishedMs === undefined ? 'EOF' : 'unexpected EOF'))
    })
    socket.once('close', () => fail(new Error('the connection was closed')))
    // The callback runs once the connection and its TLS handshake are complete, which have their own timeouts.
    socket.write(request, 'latin1', () => {
      // The peer has yet to verify our certificate, for which it may wait for a dead name server.
      if (!hasRead) expireAfter(address.secure ? limits.handshakeTimeoutMs : IDLE_TIMEOUT_MS)
    })
  }

  /** Passes the body of an accepted stream to a new decoder, and reports any other response to `fail`. */
  #newParser(attempt: Attempt, address: PeerAddress, fail: (error: unknown) => void): ResponseParser {
    const { status, metrics, foreignPeers, newDecoder } = this.#options
    let decoder: FrameDecoder | undefined
    let refusal = ''
    const refused = (): void => fail(new Error(refusal.slice(0, REFUSAL_CHARACTERS_MAX).trimEnd()))
    return new ResponseParser({
      onHead: (head) => {
        const reason = this.#errorOf(head)
        if (reason === undefined) {
          decoder = newDecoder(bootstrapRecordOf(head.headers))
          this.#established(head, attempt)
        } else if (head.status === 412) foreignPeers.note(address.url, head.headers)
        else fail(new Error(reason))
      },
      onBody: (bytes) => {
        if (attempt.isOver || this.#isStopped) return
        if (decoder === undefined) {
          refusal += Buffer.from(bytes).toString()
          if (refusal.length > REFUSAL_CHARACTERS_MAX) refused()
          return
        }
        status.isIdentified = true
        metrics.receivedBytes += bytes.length
        if (bytes.length >= LARGE_READ_BYTES) this.#options.onLargeRead()
        decoder.push(bytes)
      },
      onEnd: () => (decoder === undefined ? refused() : fail(new Error('EOF'))),
    })
  }

  /** Why the response is not a usable stream, if it is not. Calls `onRemoved` if this member has been removed. */
  #errorOf({ status: statusCode, headers }: ResponseHead): string | undefined {
    if (statusCode === 101) return 'unexpected upgrade'
    if (saysBadCertificate(headers)) return BAD_CERTIFICATE
    // A member that has no identity yet responds with 503, and without its version.
    if (!supportsStreams(headers))
      return statusCode === 503 ? 'the peer is not ready (status 503)' : 'unsupported stream type'
    if (statusCode === 200) return undefined
    if (statusCode === 410 && isFromCluster(headers, this.#options.local)) {
      this.#options.onRemoved()
      return 'the member has been permanently removed from the cluster'
    }
    if (statusCode === 404) return 'remote member not found: the peer does not know this member'
    return `unhandled http status ${statusCode}`
  }

  #established({ headers }: ResponseHead, attempt: Attempt): void {
    const { status, logger, clock } = this.#options
    attempt.establishedMs = clock.monotonicMs()
    this.isOpen = true
    this.isRefused = false
    this.#lastDialError = ''
    this.#options.onConnected(releaseOf(headers))
    status.update()
    logger.info('established TCP streaming connection with remote peer', this.#fields())
  }

  #fields(): Readonly<Record<string, string>> {
    const { type, local, remoteId } = this.#options
    return {
      'stream-reader-type': streamTitles[type],
      'local-member-id': hexId(local.memberId),
      'remote-peer-id': hexId(remoteId),
    }
  }

  #reportLoss(error: unknown): void {
    const { type, status, logger } = this.#options
    logger.warn('lost TCP streaming connection with remote peer', {
      ...this.#fields(),
      error: peerErrorText(error),
    })
    status.streamClosed(`read ${streamTitles[type]}`, peerErrorText(error))
  }

  /** Logs a dial error once, however many consecutive attempts hit it. */
  #reportDial(reason: string): void {
    const { type, status, logger } = this.#options
    status.failed(`dial ${streamTitles[type]}`, reason)
    if (reason === this.#lastDialError) return
    this.#lastDialError = reason
    logger.warn('failed to establish a stream with remote peer', { ...this.#fields(), error: reason })
  }
}
