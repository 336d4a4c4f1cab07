import type { DriverLog, Entry } from '@etcd-ts/raft'

/**
 * Beyond this backlog, a follower drops appends, which the leader sends again. While apply waits for a slow disk or a
 * defragmentation, the follower would otherwise keep everything that the cluster writes in memory.
 */
const BACKLOG_BYTES_MAX = 32 * 1024 * 1024
/** The size charged for an entry in addition to its data. */
const ENTRY_BYTES = 200

/**
 * Measures the entries that are committed but not applied. Raft does not limit them on a follower, which acknowledges
 * an entry as soon as it is in the WAL. Entries are counted only on demand, so a member that keeps up pays nothing.
 */
export class ApplyBacklog {
  readonly #log: DriverLog
  /** `#bytes` is the size of the unapplied entries through this index. */
  #countedIndex = 0
  #bytes = 0

  constructor(log: DriverLog) {
    this.#log = log
  }

  isFull(): boolean {
    const log = this.#log
    // A snapshot skips entries without applying them.
    const doneIndex = Math.max(log.applied, log.firstIndex - 1)
    if (this.#countedIndex <= doneIndex) {
      this.#countedIndex = doneIndex
      this.#bytes = 0
    }
    for (const entry of log.read(this.#countedIndex + 1, log.committed)) this.#bytes += sizeOf(entry)
    this.#countedIndex = log.committed
    return this.#bytes > BACKLOG_BYTES_MAX
  }

  applied(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index > this.#countedIndex) return
      this.#bytes -= sizeOf(entry)
    }
  }
}

function sizeOf({ data }: Entry): number {
  return ENTRY_BYTES + (data?.length ?? 0)
}
