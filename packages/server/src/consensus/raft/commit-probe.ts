import type { RequestIds } from './request-id.ts'

/** One more than the context of a read, which tells the two apart. */
const CONTEXT_BYTES = 9

/**
 * A ReadIndex request on which no read depends. It tests both directions to the leader, and returns the commit index, of which a
 * heartbeat reveals only what the follower already holds.
 */
export class CommitProbe {
  /** The highest index in a response. */
  index = 0
  responses = 0
  isPending = false
  readonly #requestIds: RequestIds
  #sentMs = -Infinity
  #answeredMs = -Infinity

  constructor(requestIds: RequestIds) {
    this.#requestIds = requestIds
  }

  /** @returns the context of a request, unless the last one is younger than `intervalMs` */
  start(nowMs: number, intervalMs: number): Uint8Array | undefined {
    if (nowMs - this.#sentMs < intervalMs) return undefined
    this.#sentMs = nowMs
    this.isPending = true
    const context = Buffer.alloc(CONTEXT_BYTES)
    context.writeBigUInt64BE(this.#requestIds.full(this.#requestIds.next()))
    return context
  }

  /** Takes every ReadIndex response, because that of a read proves as much. @returns whether it was for a probe */
  answer(context: Uint8Array, index: number, nowMs: number): boolean {
    this.index = Math.max(this.index, index)
    this.responses++
    this.isPending = false
    this.#answeredMs = nowMs
    return context.length === CONTEXT_BYTES
  }

  isAnsweredSince(ms: number): boolean {
    return this.#answeredMs >= ms
  }

  /** The old leader will not respond. After a restore, its index would not hold either. */
  leaderChanged(): void {
    this.index = 0
    this.isPending = false
  }
}
