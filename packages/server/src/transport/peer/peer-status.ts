import type { Clock } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { PeerMetrics } from '../../common/metrics/index.ts'
import { Deadline } from './deadline.ts'
import { IDLE_TIMEOUT_MS } from './stream-writer.ts'

export interface PeerStatusOptions {
  readonly id: string
  readonly clock: Clock
  readonly logger: Logger
  readonly metrics: PeerMetrics
  /** Whether a stream from the peer is open. It closes after `IDLE_TIMEOUT_MS` of silence. */
  readonly isReading: () => boolean
  /** Whether the stream that carries any type of message to the peer is open. */
  readonly isWriting: () => boolean
}

/**
 * Whether a message to a peer would arrive now. This is derived from the open streams and from recent requests. No
 * single failure decides it, because a connection from before an outage can time out long after new ones work.
 */
export class PeerStatus {
  /** Whether the peer has sent anything since the last failure. If not, another program may have taken its place. */
  isIdentified = false
  readonly #options: PeerStatusOptions
  #sinceMs: number | undefined
  /** Set for `IDLE_TIMEOUT_MS` after a request from the peer. */
  #recentRequest: Deadline | undefined
  /** Set for `IDLE_TIMEOUT_MS` after a POST to the peer has ended. */
  #recentPost: { readonly isAccepted: boolean; readonly expiry: Deadline } | undefined
  #isEnded = false

  constructor(options: PeerStatusOptions) {
    this.#options = options
  }

  /** Monotonic time since which the peer has been reachable, or undefined if it is not. */
  get sinceMs(): number | undefined {
    return this.#sinceMs
  }

  get #isReachable(): boolean {
    const { isReading, isWriting } = this.#options
    // Writes into a partition succeed until the kernel's buffer is full, so the peer must also be heard.
    if (isWriting()) return isReading() || this.#recentRequest !== undefined
    // Messages are posted instead, to the address that the incoming streams have dialled.
    return this.#recentPost?.isAccepted ?? isReading()
  }

  /** The peer has posted a message, or has requested a stream that is now open. */
  requested(): void {
    this.#recentRequest?.cancel()
    this.#recentRequest = this.#expire(() => (this.#recentRequest = undefined))
    this.update()
  }

  /** @param error undefined if the peer has accepted the message */
  postEnded(error?: string): void {
    this.#forgetPost()
    this.#recentPost = { isAccepted: error === undefined, expiry: this.#expire(() => this.#forgetPost()) }
    if (error === undefined) this.update()
    else this.failed('post to peer', error)
  }

  /** The peer may have exited, so an accepted POST proves nothing any more. */
  streamClosed(action: string, error: string): void {
    if (this.#recentPost?.isAccepted === true) this.#forgetPost()
    this.failed(action, error)
  }

  /** @param action completes "failed to …", for example "dial stream Message" */
  failed(action: string, error: string): void {
    const { id, logger } = this.#options
    const reason = `failed to ${action} (${error})`
    this.isIdentified = false
    if (this.#sinceMs === undefined) logger.debug('peer deactivated again', { 'peer-id': id, error: reason })
    this.update(reason)
  }

  /** Records a change of reachability. @param reason is logged if the peer has become unreachable */
  update(reason = 'i/o timeout'): void {
    if (this.#isEnded || this.#isReachable === (this.#sinceMs !== undefined)) return
    const { id, clock, logger, metrics } = this.#options
    if (this.#sinceMs === undefined) {
      this.#sinceMs = clock.monotonicMs()
      metrics.active = 1
      logger.info('peer became active', { 'peer-id': id })
      return
    }
    this.#sinceMs = undefined
    metrics.active = 0
    metrics.disconnects++
    logger.warn('peer became inactive (message send to peer failed)', { 'peer-id': id, error: reason })
  }

  /** Marks the peer inactive without reporting a failure, when it is removed from the transport. */
  end(): void {
    this.#isEnded = true
    this.#recentRequest?.cancel()
    this.#forgetPost()
    this.#sinceMs = undefined
    this.#options.metrics.active = 0
  }

  #forgetPost(): void {
    this.#recentPost?.expiry.cancel()
    this.#recentPost = undefined
  }

  #expire(forget: () => void): Deadline {
    return new Deadline(this.#options.clock, IDLE_TIMEOUT_MS, () => {
      forget()
      this.update()
    })
  }
}
