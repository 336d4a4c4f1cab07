import type { Entry, MemoryStorage } from '@etcd-ts/raft'
import type { Wal } from '@etcd-ts/wal'
import type { Applier } from '../apply/applier.ts'
import type { ServerConfig } from '../config/index.ts'
import type { RaftLoop } from '../raft/raft-loop.ts'

const PIECE_BYTES = 1024 * 1024
const PIECES_KEPT = 16
/** Nobody comes back to a member that is alone. */
const PIECES_KEPT_ALONE = 1

export interface RecentLogParts {
  readonly log: MemoryStorage
  readonly wal: Wal
  readonly loop: RaftLoop
  readonly applier: Applier
  readonly config: Pick<ServerConfig, 'snapshotCatchupEntries'>
}

/**
 * Drops old entries from memory between two snapshots, which would otherwise be a hundred thousand. About 16 MiB stay, or 1 MiB of
 * a member that is alone; and at least `--snapshot-catchup-entries`, and whatever a follower lacks that is there. A follower that
 * comes back later gets the state instead.
 */
export class RecentLog {
  readonly #parts: RecentLogParts
  /** The last entry of each piece of the log, oldest first. */
  readonly #pieces: number[] = []
  /** Bytes that had been written when the last piece ended. */
  #writtenBytes = 0

  constructor(parts: RecentLogParts) {
    this.#parts = parts
    this.#readPieces()
  }

  /** Finds the pieces of the log that the disk had. */
  #readPieces(): void {
    const { log } = this.#parts
    let bytes = 0
    for (const { index, data } of log.entries(log.firstIndex(), log.lastIndex() + 1, Infinity)) {
      bytes += data?.length ?? 0
      if (bytes < PIECE_BYTES) continue
      this.#pieces.push(index)
      bytes = 0
    }
  }

  /** @param last the entry that was applied last */
  applied(last: Entry): void {
    const { bytesWritten } = this.#parts.wal
    if (bytesWritten - this.#writtenBytes >= PIECE_BYTES) {
      this.#writtenBytes = bytesWritten
      this.#pieces.push(last.index)
    }
    const { voters, learners } = this.#parts.applier.confState
    const kept = voters.length + learners.length > 1 ? PIECES_KEPT : PIECES_KEPT_ALONE
    if (this.#pieces.length > kept) this.#cut(last, kept)
  }

  #cut(last: Entry, piecesKept: number): void {
    const { log, loop, applier, config } = this.#parts
    const [dropped] = this.#pieces.splice(0, this.#pieces.length - piecesKept).slice(-1)
    let index = Math.min(dropped!, last.index - config.snapshotCatchupEntries)
    for (const { match, recentActive } of loop.status().progress.values())
      if (recentActive) index = Math.min(index, match)
    if (index < log.firstIndex()) return
    // Raft needs the place of a state that continues where the log begins; the state itself is read when it is sent.
    log.createSnapshot(last.index, applier.confState, undefined)
    log.compact(index)
  }
}
