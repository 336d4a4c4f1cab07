import { type ClientRequest, type IncomingMessage, request as httpRequest } from 'node:http'
import type { Socket } from 'node:net'
import { hexId } from '@etcd-ts/api'
import type { Clock, Timer } from '@etcd-ts/platform'
import type { Logger } from '../log/index.ts'
import type { PeerRelease } from '../membership/peer-releases.ts'
import type { PeerMetrics } from '../metrics/index.ts'
import { Backoff, PAUSE_MAX_MS } from './backoff.ts'
import {
  isFromCluster,
  type LocalIdentity,
  releaseOf,
  requestHeaders,
  supportsStreams,
} from './compatibility.ts'
import { Deadline } from './deadline.ts'
import { BAD_CERTIFICATE, isConnectionRefused, peerErrorText, saysBadCertificate } from './dial-error.ts'
import { IDLE_TIMEOUT_MS } from './stream-writer.ts'
import { type DialLimits, type PeerAddress, type PeerTls, type UrlPicker, dialPeer } from './peer-address.ts'
import type { PeerStatus } from './peer-status.ts'
import { readShortBody } from './bodies.ts'

const REDIAL_MIN_MS = 100

/** Sentinel for a stream that the peer closed cleanly. */
const END = new Error('EOF')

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

/** Consumes the chunks of a stream. `push` throws ProtocolError if the stream is malformed. */
export interface FrameDecoder {
  push(chunk: Uint8Array): void
}

export interface StreamReaderOptions {
  readonly type: StreamType
  readonly local: LocalIdentity
  readonly remoteId: bigint
  readonly picker: UrlPicker
  readonly status: PeerStatus
  readonly tls: PeerTls | undefined
  readonly limits: DialLimits
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: PeerMetrics
  readonly newDecoder: () => FrameDecoder
  readonly onConnected: (release: PeerRelease) => void
  readonly onRemoved: () => void
  readonly onRefused: () => void
}

/** The receiving end of a stream. Dials the peer, decodes messages, and redials with backoff. */
export class StreamReader {
  /** Whether the last dial failed with ECONNREFUSED. */
  isRefused = false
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
    const { type, local, remoteId, picker, tls, limits, clock } = this.#options
    this.#timer = undefined
    this.#backoff.attempt()
    const address = picker.pick()
    if (address === undefined) {
      this.#dialLater()
      return
    }
    const request = httpRequest({
      path: `/raft/stream/${endpoints[type]}/${hexId(local.memberId)}`,
      headers: { Host: address.authority, ...requestHeaders(local), 'X-Raft-To': hexId(remoteId) },
      createConnection: () => (this.#socket = dialPeer(address, tls, limits, clock)),
    })
    this.#follow(request, address)
    request.end()
  }

  /** Handles one connection attempt until it fails or its stream closes, then schedules the next. */
  #follow(request: ClientRequest, address: PeerAddress): void {
    const { clock, picker } = this.#options
    const attempt: Attempt = { isOver: false, establishedMs: undefined }
    let deadline: Deadline | undefined
    const fail = (error: unknown): void => {
      if (attempt.isOver) return
      attempt.isOver = true
      deadline?.cancel()
      request.destroy()
      this.#socket?.destroy()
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
      picker.failed(address)
      this.#reportDial(peerErrorText(error))
      this.isRefused = isConnectionRefused(error)
      if (this.isRefused) this.#options.onRefused()
    }
    const alive = (): void => {
      if (deadline !== undefined) deadline.renew()
      else if (!attempt.isOver)
        deadline = new Deadline(clock, IDLE_TIMEOUT_MS, () => fail(new Error('i/o timeout')))
    }
    request.on('error', fail)
    request.once('finish', alive)
    request.once('upgrade', () => fail(new Error('unexpected upgrade')))
    request.once('response', (response) => {
      alive()
      response.on('error', fail)
      const reason = this.#errorOf(response)
      if (reason === undefined) this.#read(response, attempt, alive, fail)
      else if (response.statusCode !== 412) fail(new Error(reason))
      else readShortBody(response).then((body) => fail(new Error(body)), fail)
    })
  }

  /** Why the response is not a usable stream, if it is not. Calls `onRemoved` if this member has been removed. */
  #errorOf(response: IncomingMessage): string | undefined {
    const { statusCode, headers } = response
    if (saysBadCertificate(headers)) return BAD_CERTIFICATE
    if (!supportsStreams(headers)) return 'unsupported stream type'
    if (statusCode === 200) return undefined
    if (statusCode === 410 && isFromCluster(headers, this.#options.local)) {
      this.#options.onRemoved()
      return 'the member has been permanently removed from the cluster'
    }
    if (statusCode === 404) return 'remote member not found: the peer does not know this member'
    return `unhandled http status ${statusCode}`
  }

  #read(
    response: IncomingMessage,
    attempt: Attempt,
    alive: () => void,
    fail: (error: unknown) => void,
  ): void {
    const { status, metrics, logger, clock, newDecoder } = this.#options
    const decoder = newDecoder()
    attempt.establishedMs = clock.monotonicMs()
    this.isRefused = false
    this.#lastDialError = ''
    this.#options.onConnected(releaseOf(response.headers))
    status.activate()
    logger.info('established TCP streaming connection with remote peer', this.#fields())
    response.on('data', (chunk: Buffer) => {
      if (attempt.isOver || this.#isStopped) return
      alive()
      status.isIdentified = true
      metrics.receivedBytes += chunk.length
      try {
        decoder.push(chunk)
      } catch (error) {
        metrics.receivedFailures++
        fail(error)
      }
    })
    response.once('end', () => fail(END))
    response.once('close', () => fail(new Error('the connection was closed')))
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
    // A clean close is not a failure: the peer has replaced the stream or is shutting down.
    if (error !== END) status.deactivate(`read ${streamTitles[type]}`, peerErrorText(error))
  }

  /** Logs a dial error once, however many consecutive attempts hit it. */
  #reportDial(reason: string): void {
    const { type, status, logger } = this.#options
    status.deactivate(`dial ${streamTitles[type]}`, reason)
    if (reason === this.#lastDialError) return
    this.#lastDialError = reason
    logger.warn('failed to establish a stream with remote peer', { ...this.#fields(), error: reason })
  }
}
