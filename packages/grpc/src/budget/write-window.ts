import { Fifo } from '@etcd-ts/platform/fifo'
import type { Clock } from '@etcd-ts/platform/clock'

/**
 * Other clients count as active for this long after a request. If the window widened as soon as they paused, a client
 * that writes every few seconds would find a bulk writer's whole backlog ahead of it each time.
 */
const ACTIVE_MS = 10_000
/** The writes that a connection may have in flight while no other client is active. */
const ALONE_WRITES_MAX = 4096
/**
 * The writes that a connection may have in flight while others are active. They take about a millisecond to process,
 * which is then all that a bulk writer adds to the latency of another client's write.
 */
const SHARED_WRITES_MIN = 64
/**
 * The window grows by this much for each millisecond of commit latency. With a slow disk or distant peers, a fixed
 * window would limit a connection's throughput while the member sits idle.
 */
const WRITES_PER_MS = 16
/**
 * The window also closes at this many bytes for each write that it allows, because a few large values delay other
 * clients as much as many small ones.
 */
const BYTES_PER_WRITE = 32 * 1024
/** The share of the budget that one connection's writes in flight may hold, so that they cannot fill it alone. */
const WRITES_SHARE = 1 / 16
/** A place in the queue, which outlasts a call that is cancelled while it waits. */
const WAITING_BYTES = 512

/** Tracks whether connections compete, and how many writes each may then have in flight. */
export class Contention {
  /** Whether several connections have sent requests recently, as of the last request. */
  isContended = false
  #last: object | undefined
  #switchedAtMs = -Infinity
  /** The lowest commit latency of the current period of `ACTIVE_MS`, and of the one before. */
  #latencyMs = Infinity
  #earlierLatencyMs = 0
  #periodEndMs = 0

  /** @param nowMs monotonic time */
  requested(account: object, nowMs: number): void {
    if (account !== this.#last && this.#last !== undefined) this.#switchedAtMs = nowMs
    this.#last = account
    this.isContended = nowMs - this.#switchedAtMs < ACTIVE_MS
    if (nowMs < this.#periodEndMs || this.#latencyMs === Infinity) return
    this.#periodEndMs = nowMs + ACTIVE_MS
    this.#earlierLatencyMs = this.#latencyMs
    this.#latencyMs = Infinity
  }

  /** Reports the time from a write's proposal to its result. */
  committed(tookMs: number): void {
    if (tookMs < this.#latencyMs) this.#latencyMs = tookMs
  }

  get writesMax(): number {
    if (!this.isContended) return ALONE_WRITES_MAX
    const latencyMs = Math.min(this.#latencyMs, this.#earlierLatencyMs)
    return Math.min(ALONE_WRITES_MAX, Math.max(SHARED_WRITES_MIN, latencyMs * WRITES_PER_MS))
  }
}

interface WindowOwner {
  readonly budget: { readonly contention: Contention; readonly limitBytes: number; readonly clock: Clock }
  charge(bytes: number): void
}

export interface WaitingWrite {
  /** Starts the write, unless its call has ended. It must not throw. */
  onTurn(): void
}

/**
 * Limits the writes that one connection has in flight. All clients share one log, so every write waits for those that
 * were proposed before it. A connection's further writes wait here instead, in order, where they delay nobody else.
 */
export class WriteWindow {
  readonly #account: WindowOwner
  readonly #waiting = new Fifo<WaitingWrite>()
  #writes = 0
  #bytes = 0
  #isAdmitScheduled = false

  constructor(account: WindowOwner) {
    this.#account = account
  }

  /** Whether a write may start without calling `wait`. */
  get isOpen(): boolean {
    return this.#waiting.size === 0 && this.#hasRoom
  }

  get #hasRoom(): boolean {
    const { contention, limitBytes } = this.#account.budget
    const { writesMax } = contention
    return (
      this.#writes < writesMax &&
      this.#bytes < Math.min(writesMax * BYTES_PER_WRITE, limitBytes * WRITES_SHARE)
    )
  }

  wait(write: WaitingWrite): void {
    this.#waiting.push(write)
    this.#account.charge(WAITING_BYTES)
  }

  started(bytes: number): void {
    this.#writes++
    this.#bytes += bytes
  }

  /** Writes finish while entries are being applied, so the next ones start in a later callback. */
  finished(bytes: number): void {
    this.#writes--
    this.#bytes -= bytes
    if (this.#waiting.size === 0 || this.#isAdmitScheduled) return
    this.#isAdmitScheduled = true
    this.#account.budget.clock.soon(() => this.#admit())
  }

  #admit(): void {
    // A write that is rejected finishes immediately, so the window alone would not bound this loop.
    for (let left = this.#account.budget.contention.writesMax; left > 0; left--) {
      if (this.#waiting.size === 0 || !this.#hasRoom) {
        this.#isAdmitScheduled = false
        return
      }
      this.#account.charge(-WAITING_BYTES)
      this.#waiting.shift()!.onTurn()
    }
    this.#account.budget.clock.soon(() => this.#admit())
  }
}
