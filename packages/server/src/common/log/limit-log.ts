import { ApiError } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import type { Logger } from './logger.ts'

const LOG_INTERVAL_MS = 10_000

interface LimitRow {
  readonly reason: 'requestTooLarge' | 'tooManyRequests'
  /** The flag that raises the limit. */
  readonly flag?: string
}

/** By their names in docs/operations/sizing.md, "Limits". */
const limits = {
  'write request': { reason: 'requestTooLarge', flag: '--max-request-bytes' },
  'user or role name': { reason: 'requestTooLarge' },
  'Authenticate request': { reason: 'requestTooLarge' },
  'v2 value as JSON': { reason: 'requestTooLarge', flag: 'NODE_OPTIONS=--max-old-space-size' },
  'committed writes not yet applied': { reason: 'tooManyRequests' },
  'pending writes': { reason: 'tooManyRequests' },
  'memory for pending writes': { reason: 'tooManyRequests', flag: '--max-client-memory-bytes' },
  'writes not yet committed to the database': { reason: 'tooManyRequests' },
  'writes to a limited prefix that have timed out': {
    reason: 'tooManyRequests',
    flag: '--quota-prefix-bytes',
  },
  'pending v2 writes': { reason: 'tooManyRequests' },
  'pending membership changes': { reason: 'tooManyRequests' },
  'pending password checks': { reason: 'tooManyRequests' },
  'concurrent usage scans': { reason: 'tooManyRequests' },
} as const satisfies Record<string, LimitRow>

type Limit = keyof typeof limits

/** Many limits share two errors, whose texts must be etcd's. So the log says which one has rejected a request. */
export class LimitLog {
  readonly #logger: Logger
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #rejections = new Map<Limit, { total: number; loggedAtMs: number }>()

  constructor(logger: Logger, clock: Pick<Clock, 'monotonicMs'>) {
    this.#logger = logger
    this.#clock = clock
  }

  /** Counts a rejection, and logs one per limit and interval. @returns the error for the client */
  exceeded(limit: Limit, max?: number): ApiError {
    const { reason, flag }: LimitRow = limits[limit]
    const error = new ApiError(reason)
    const rejections = this.#rejections.get(limit) ?? { total: 0, loggedAtMs: -Infinity }
    this.#rejections.set(limit, rejections)
    const total = ++rejections.total
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - rejections.loggedAtMs >= LOG_INTERVAL_MS) {
      rejections.loggedAtMs = nowMs
      this.#logger.warn('rejected a request at a limit', { limit, max, flag, total, error })
    }
    return error
  }
}
