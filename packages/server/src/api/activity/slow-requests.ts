import type { etcdts } from '@etcd-ts/api'
import type { CallContext } from '@etcd-ts/grpc'
import type { Clock } from '@etcd-ts/platform'
import type { Requesters } from '../../state-machine/auth/requesters.ts'
import { identityOf, methodOf } from './client-identity.ts'
import type { Keyed } from './first-key.ts'
import { KEY_BYTES_MAX } from './prefix-counts.ts'

const KEPT_MAX = 20
/** On an overloaded member every request is slow. After this many in a second, only much slower ones are kept. */
const KEPT_PER_SECOND = 3

export interface SlowRequestsParts {
  readonly clock: Clock
  readonly requesters: Pick<Requesters, 'of'>
  readonly config: { readonly warningApplyDurationMs: number }
}

/** The most recent reads and writes that took long, measured from their arrival. */
export class SlowRequests {
  /** Callers `add` the requests that took longer than this. */
  thresholdMs: number
  readonly #parts: SlowRequestsParts
  readonly #kept: (Omit<etcdts.SlowRequest, 'ageMs'> & { readonly endedMs: number })[] = []
  #keptThisSecond = 0

  constructor(parts: SlowRequestsParts) {
    this.#parts = parts
    this.thresholdMs = parts.config.warningApplyDurationMs
  }

  add(call: CallContext, { key, rangeEnd }: Keyed, tookMs: number): void {
    const { clock, requesters } = this.#parts
    this.#kept.push({
      client: identityOf(call, requesters),
      method: methodOf(call),
      key: Uint8Array.from(key.subarray(0, KEY_BYTES_MAX)),
      isRange: rangeEnd !== undefined && rangeEnd.length > 0,
      tookMs: Math.round(tookMs),
      endedMs: clock.monotonicMs(),
    })
    if (this.#kept.length > KEPT_MAX) this.#kept.shift()
    if (++this.#keptThisSecond >= KEPT_PER_SECOND) this.thresholdMs = tookMs * 1.5
  }

  nextSecond(): void {
    this.#keptThisSecond = 0
    this.thresholdMs = this.#parts.config.warningApplyDurationMs
  }

  /** Oldest first. */
  list(): etcdts.SlowRequest[] {
    const nowMs = this.#parts.clock.monotonicMs()
    return this.#kept.map(({ endedMs, ...request }) => ({ ...request, ageMs: Math.round(nowMs - endedMs) }))
  }
}
