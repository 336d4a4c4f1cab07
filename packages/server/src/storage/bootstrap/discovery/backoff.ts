import { formatDuration, nanoseconds } from '@etcd-ts/api'
import type { Clock } from '@etcd-ts/platform'
import type { LogFields, Logger } from '../../../common/log/index.ts'

const EXPONENT_MAX = 8

/** Retries discovery requests with exponential backoff, from 2 to 256 seconds. */
export class Backoff {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #fields: LogFields
  #retries = 0

  constructor(clock: Clock, logger: Logger, fields: LogFields) {
    this.#clock = clock
    this.#logger = logger
    this.#fields = fields
  }

  /** Retries `request`, logged as `step`, until it succeeds or `failed` throws because an error is permanent. */
  async retried<T>(step: string, request: () => Promise<T>, failed: (error: unknown) => void): Promise<T> {
    for (;;) {
      try {
        const response = await request()
        this.#retries = 0
        return response
      } catch (error) {
        failed(error)
        await this.#wait(step)
      }
    }
  }

  async #wait(step: string): Promise<void> {
    this.#retries = Math.min(this.#retries + 1, EXPONENT_MAX)
    const pauseMs = 2 ** this.#retries * 1_000
    this.#logger.warn('retry connecting to discovery service', {
      ...this.#fields,
      reason: step,
      backoff: formatDuration(nanoseconds(pauseMs)),
    })
    await this.#clock.sleep(pauseMs)
  }
}
