import type { Lease } from './lease.ts'

/** The remaining TTL of a lease, replicated so that a new leader does not restart the full TTL. */
export interface Checkpoint {
  readonly id: bigint
  readonly remainingSeconds: number
}

interface Scheduled {
  readonly lease: Lease
  readonly dueMs: number
}

/** Schedules checkpoints for leases with a long TTL. The interval is constant, so a FIFO stays sorted by time. */
export class CheckpointQueue {
  readonly #intervalMs: number
  #queue: Scheduled[] = []
  #head = 0

  /** @param intervalMs 0 disables checkpoints */
  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  /** Schedules a lease if its TTL exceeds the interval. */
  add(lease: Lease, nowMs: number): void {
    if (this.#intervalMs > 0 && lease.ttl * 1000 > this.#intervalMs)
      this.#queue.push({ lease, dueMs: nowMs + this.#intervalMs })
  }

  clear(): void {
    this.#queue = []
    this.#head = 0
  }

  /**
   * Returns the checkpoints that are due, and reschedules their leases. Skips a lease that was just renewed or that
   * expires within the next interval.
   */
  take(nowMs: number, countMax: number, exists: (lease: Lease) => boolean): Checkpoint[] {
    const taken: Checkpoint[] = []
    for (;;) {
      const next = this.#queue[this.#head]
      if (next === undefined || next.dueMs > nowMs || taken.length >= countMax) break
      this.#head++
      const { lease } = next
      if (!exists(lease)) continue
      this.add(lease, nowMs)
      const leftMs = lease.expiryMs - nowMs
      const remainingSeconds = Math.ceil(leftMs / 1000)
      if (leftMs <= this.#intervalMs || remainingSeconds >= lease.ttl) continue
      lease.mayHaveCheckpoint = true
      taken.push({ id: lease.id, remainingSeconds })
    }
    if (this.#head > this.#queue.length / 2) {
      this.#queue = this.#queue.slice(this.#head)
      this.#head = 0
    }
    return taken
  }
}
