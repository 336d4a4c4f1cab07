import type { Entry, MemoryStorage } from '@etcd-ts/raft'
import type { Applier } from '../apply/applier.ts'
import type { ServerConfig } from '../config/index.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'

const MIB = 1024 * 1024
/** The log is cut in pieces of this size. */
const PIECE_BYTES = MIB
/** What an entry counts beside its data. */
const ENTRY_BYTES = 32
const KEPT_BYTES = 16 * MIB
/** Nobody comes back to a member that is alone. */
const KEPT_BYTES_ALONE = MIB
/** For each of `--snapshot-catchup-entries`. Of larger entries fewer are kept. */
const CATCHUP_BYTES_AN_ENTRY = 16 * 1024
/** For a follower that responds, but is behind. */
const FOLLOWER_BYTES_MAX = 256 * MIB
/** For a follower that receives the state, and continues in the log behind it. */
const TRANSFER_BYTES_MAX = 1024 * MIB

export interface RecentLogParts {
  readonly log: MemoryStorage
  readonly loop: Pick<RaftLoop, 'status'>
  readonly applier: Pick<Applier, 'confState'>
  readonly config: Pick<ServerConfig, 'snapshotCatchupEntries'>
}

/** The end of a piece of the log. */
interface Mark {
  readonly index: number
  /** Of all entries up to it that were applied since the start. */
  readonly bytes: number
}

/**
 * Drops old entries from memory between two snapshots, which would otherwise be a hundred thousand of any size. About 16 MiB stay,
 * or 1 MiB of a member that is alone. So do `--snapshot-catchup-entries`, and whatever a follower lacks that is there, each up to
 * a number of bytes. A follower that needs older entries gets the state instead.
 */
export class RecentLog {
  readonly #parts: RecentLogParts
  /** Oldest first. */
  readonly #marks: Mark[] = []
  /** The last entry that was counted, and the bytes up to it. */
  #index = 0
  #bytes = 0
  #markedBytes = 0

  constructor(parts: RecentLogParts) {
    this.#parts = parts
  }

  /**
   * @param last the entry that was applied last
   * @param isTransferring whether a follower receives the state, or has just received it
   */
  applied(last: Entry, isTransferring: boolean): void {
    const { log } = this.#parts
    const markedBefore = this.#markedBytes
    const from = Math.max(this.#index + 1, log.firstIndex())
    if (from > last.index) return
    for (const { index, data } of log.entries(from, last.index + 1, Infinity)) {
      this.#bytes += ENTRY_BYTES + (data?.length ?? 0)
      if (this.#bytes - this.#markedBytes < PIECE_BYTES) continue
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
    // Raft needs the place of a state that continues where the log begins; the state itself is read when it is sent.
    log.createSnapshot(last.index, applier.confState, undefined)
    log.compact(index)
  }

  #lastUnneeded(last: Entry): number {
    const { loop, applier, config } = this.#parts
    const { voters, learners } = applier.confState
    const entries = config.snapshotCatchupEntries
    let index = Math.min(
      this.#leaving(voters.length + learners.length > 1 ? KEPT_BYTES : KEPT_BYTES_ALONE),
      Math.max(last.index - entries, this.#leaving(entries * CATCHUP_BYTES_AN_ENTRY)),
    )
    for (const { match, recentActive } of loop.status().progress.values())
      if (recentActive) index = Math.min(index, Math.max(match, this.#leaving(FOLLOWER_BYTES_MAX)))
    return index
  }

  /** Returns the last index up to which the log can be cut so that `bytes` stay, or 0. */
  #leaving(bytes: number): number {
    return this.#marks.findLast((mark) => this.#bytes - mark.bytes >= bytes)?.index ?? 0
  }
}
