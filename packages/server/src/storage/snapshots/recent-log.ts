import type { Entry, Raft } from '@etcd-ts/raft'
import type { Applier } from '../../state-machine/apply/applier.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import type { PeerTransport } from '../../consensus/raft/transport.ts'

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
/** The most that is kept for a connected follower that lags. */
const FOLLOWER_BYTES_MAX = 256 * MIB
/** The most that is kept for a follower that is receiving a snapshot and will need the entries after it. */
const TRANSFER_BYTES_MAX = 1024 * MIB

export interface RecentLogParts {
  readonly raft: Pick<Raft, 'log' | 'matchIndexes'>
  readonly transport: Pick<PeerTransport, 'activeSinceMs'>
  readonly applier: Pick<Applier, 'confState'>
  readonly config: Pick<ServerConfig, 'snapshotCatchupEntries'>
}

interface Mark {
  readonly index: number
  /** The cumulative size of the entries applied since startup, through `index`. */
  readonly bytes: number
}

/**
 * Truncates the in-memory log: as it grows, because it could otherwise hold 100,000 entries of any size, and after each
 * snapshot. Either way it keeps what a connected follower lacks, up to a byte limit. A follower that needs older
 * entries gets a snapshot instead.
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
    const { log } = this.#parts.raft
    const markedBefore = this.#markedBytes
    const from = Math.max(this.#index + 1, log.firstIndex)
    if (from > last.index) return
    for (let index = from; index <= last.index; index++) {
      this.#bytes += ENTRY_BYTES + log.pack(index)
      if (this.#bytes - this.#markedBytes < CHUNK_BYTES) continue
      this.#marks.push({ index, bytes: this.#bytes })
      this.#markedBytes = this.#bytes
    }
    this.#index = last.index
    if (this.#markedBytes > markedBefore) this.#truncate(this.#lastOld(), isTransferring)
  }

  /** Drops all but `--snapshot-catchup-entries` entries before a new snapshot at `index`. */
  snapshotTaken(index: number, isTransferring: boolean): void {
    this.#truncate(index - this.#parts.config.snapshotCatchupEntries, isTransferring)
  }

  /** Drops the entries through `wanted`, except those that are about to be sent. */
  #truncate(wanted: number, isTransferring: boolean): void {
    const { raft, transport } = this.#parts
    let index = isTransferring ? Math.min(wanted, this.#leaving(TRANSFER_BYTES_MAX)) : wanted
    // The connection tells whether a follower is up. Raft forgets that at every quorum check, until the next response.
    for (const [id, match] of raft.matchIndexes())
      if (transport.activeSinceMs(id) !== undefined)
        index = Math.min(index, this.#lastUnneededBy(match, FOLLOWER_BYTES_MAX))
    while (this.#marks.length > 0 && this.#marks[0]!.index <= index) this.#marks.shift()
    raft.log.compact(index)
  }

  /**
   * Between snapshots the log keeps about 4 MiB, or 1 MiB in a single-member cluster, and more for members that may
   * come to need it.
   *
   * @returns the last entry before those
   */
  #lastOld(): number {
    const { raft, applier } = this.#parts
    const { voters, learners } = applier.confState
    const matches = raft.matchIndexes()
    let index = this.#leaving(voters.length + learners.length > 1 ? KEPT_BYTES : KEPT_BYTES_ALONE)
    // Only a leader knows what the others lack. A new member lacks everything, so only a whole log is of use to it.
    if (matches.size === 0 || raft.log.firstIndex === 1) index = Math.min(index, this.#lastBeforeCatchUp())
    for (const match of matches.values())
      index = Math.min(index, this.#lastUnneededBy(match, INACTIVE_FOLLOWER_BYTES_MAX))
    return index
  }

  /** The last entry that is not kept for a follower that has the log through `match`. */
  #lastUnneededBy(match: number, bytesMax: number): number {
    return Math.max(match, Math.min(this.#lastBeforeCatchUp(), this.#leaving(bytesMax)))
  }

  /** The last entry before the `--snapshot-catchup-entries` newest. */
  #lastBeforeCatchUp(): number {
    const entries = this.#parts.config.snapshotCatchupEntries
    return Math.max(this.#index - entries, this.#leaving(entries * CATCHUP_BYTES_PER_ENTRY))
  }

  /** Returns the highest index through which the log can be truncated while keeping `bytes`, or 0. */
  #leaving(bytes: number): number {
    return this.#marks.findLast((mark) => this.#bytes - mark.bytes >= bytes)?.index ?? 0
  }
}
