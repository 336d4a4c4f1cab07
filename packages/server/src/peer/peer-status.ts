import type { Clock } from '@etcd-ts/platform'
import type { Logger } from '../log/index.ts'
import type { PeerMetrics } from '../metrics/index.ts'

export class PeerStatus {
  /** Whether the peer has sent anything since the last failure. If not, another program may have taken its place. */
  isIdentified = false
  readonly #id: string
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #metrics: PeerMetrics
  #sinceMs: number | undefined

  constructor(id: string, clock: Clock, logger: Logger, metrics: PeerMetrics) {
    this.#id = id
    this.#clock = clock
    this.#logger = logger
    this.#metrics = metrics
  }

  /** Monotonic time since which the peer has been reachable, or undefined if it is not. */
  get sinceMs(): number | undefined {
    return this.#sinceMs
  }

  activate(): void {
    if (this.#sinceMs !== undefined) return
    this.#sinceMs = this.#clock.monotonicMs()
    this.#metrics.active = 1
    this.#logger.info('peer became active', { 'peer-id': this.#id })
  }

  /** @param action completes "failed to …", for example "dial stream Message" */
  deactivate(action: string, error: string): void {
    this.isIdentified = false
    if (this.#sinceMs === undefined) {
      this.#logger.debug('peer deactivated again', {
        'peer-id': this.#id,
        error: `failed to ${action} (${error})`,
      })
      return
    }
    this.#sinceMs = undefined
    this.#metrics.active = 0
    this.#metrics.disconnects++
    this.#logger.warn('peer became inactive (message send to peer failed)', {
      'peer-id': this.#id,
      error: `failed to ${action} (${error})`,
    })
  }

  /** Marks the peer inactive without reporting a failure, when it is removed from the transport. */
  end(): void {
    this.#sinceMs = undefined
    this.#metrics.active = 0
  }
}
