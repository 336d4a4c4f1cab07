import type { Entry, MemoryStorage } from '@etcd-ts/raft'
import type { Applier } from '../apply/applier.ts'
import type { ServerConfig } from '../config/index.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'

const MIB = 1024 * 1024
/** The granularity of truncation. */
const CHUNK_BYTES = MIB
/** The size charged for an entry in addition to its data. */
const ENTRY_BYTES = 32
const KEPT_BYTES = 4 * MIB
/** A single-member cluster has no follower that could need old entries. */
const KEPT_BYTES_ALONE = MIB
/** The byte budget per entry of `--snapshot-catchup-entries`. If entries are larger, fewer are kept. */
const CATCHUP_BYTES_PER_ENTRY = 16 * 1024
/** The most that is kept for a follower that is down. */
const INACTIVE_FOLLOWER_BYTES_MAX = 16 * MIB
/** The most that is kept for an active follower that lags. */
const FOLLOWER_BYTES_MAX = 256 * MIB
/** The most that is kept for a follower that is receiving a snapshot and will need the entries after it. */
const TRANSFER_BYTES_MAX = 1024 * MIB

export interface RecentLogParts {
  readonly log: MemoryStorage
  readonly loop: Pick<RaftLoop, 'status'>
  readonly applier: Pick<Applier, 'confState'>
  readonly config: Pick<ServerConfig, 'snapshotCatchupEntries'>
}

interface Mark {
  readonly index: number
  /** The cumulative size of the entries applied since startup, through `index`. */
  readonly bytes: number
}

/**
 * Bounds the in-memory log between snapshots, which could otherwise hold 100,000 entries of any size. It keeps about
 * 4 MiB, or 1 MiB in a single-member cluster. It also keeps `--snapshot-catchup-entries` entries, unless every member
 * is known to have them, and those that a follower lacks, each up to a byte limit. A follower that needs older entries
 * gets a snapshot instead.
 */
export class RecentLog {
  readonly #parts: RecentLogParts
  /** Oldest first. */
  readonly #marks: Mark[] = []
  /** The last entry counted, and the cumulative size through it. */
  #index = 0
  #bytes = 0
  #markedBytes = 0

  constructor(parts: RecentLogParts) {
    this.#parts = parts
  }

  /**
   * @param last the last applied entry
   * @param isTransferring whether a follower is receiving a snapshot, or has just received one
   */
  applied(last: Entry, isTransferring: boolean): void {
    const { log } = this.#parts
    const markedBefore = this.#markedBytes
    const from = Math.max(this.#index + 1, log.firstIndex())
    if (from > last.index) return
    for (let index = from; index <= last.index; index++) {
      this.#bytes += ENTRY_BYTES + log.pack(index)
      if (this.#bytes - this.#markedBytes < CHUNK_BYTES) continue
      this.#marks.push({ index, bytes: this.#bytes })
      this.#markedBytes = this.#bytes
    }
    this.#index = last.index
    if (this.#markedBytes > markedBefore) this.#cut(last, isTransferring)
  }

  #cut(last: Entry, isTransferring: boolean): void {
    const { log, applier } = this.#parts
    const index = isTransferring ? this.#leaving(TRANSFER_BYTES_MAX) : this.#lastUnneeded(last)
    while (this.#marks.length > 0 && this.#marks[0]!.index <= index) this.#marks.shift()
    if (index < log.firstIndex()) return
    // Raft needs snapshot metadata at or after the start of its log. The state itself is read only when a snapshot is
    // sent.
    log.createSnapshot(last.index, applier.confState, undefined)
    log.compact(index)
  }

  #lastUnneeded(last: Entry): number {
    const { log, loop, applier, config } = this.#parts
    const { voters, learners } = applier.confState
    const entries = config.snapshotCatchupEntries
    const catchUp = Math.max(last.index - entries, this.#leaving(entries * CATCHUP_BYTES_PER_ENTRY))
    const { progress } = loop.status()
    let index = this.#leaving(voters.length + learners.length > 1 ? KEPT_BYTES : KEPT_BYTES_ALONE)
    // Only a leader knows what the others lack. A new member lacks everything, so only a whole log is of use to it.
    if (progress.size === 0 || log.firstIndex() === 1) index = Math.min(index, catchUp)
    for (const { match, recentActive } of progress.values()) {
      const bytesMax = recentActive ? FOLLOWER_BYTES_MAX : INACTIVE_FOLLOWER_BYTES_MAX
      index = Math.min(index, Math.max(match, Math.min(catchUp, this.#leaving(bytesMax))))
    }
    return index
  }

  /** Returns the highest index through which the log can be truncated while keeping `bytes`, or 0. */
  #leaving(bytes: number): number {
    return this.#marks.findLast((mark) => this.#bytes - mark.bytes >= bytes)?.index ?? 0
  }
}
