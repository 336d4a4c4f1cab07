import type { Clock } from '@etcd-ts/platform'
import type { HardState, MemoryStorage, Message, Snapshot } from '@etcd-ts/raft'
import type { Wal } from '@etcd-ts/wal'
import type { Counters } from '../metrics/index.ts'

/**
 * Writes entries and hard state for Raft: into the log in memory, and into the WAL.
 *
 * A commit index alone is not worth a write: it goes with the next entries, or at the next tick.
 */
export class LogWriter {
  readonly #log: MemoryStorage
  readonly #wal: Wal
  readonly #clock: Clock
  readonly #metrics: Counters
  #isCommitUnsaved = false
  /** The number of syncs under way, and the time at which one last began or ended. */
  #syncs = 0
  #syncProgressMs = 0

  constructor(log: MemoryStorage, wal: Wal, clock: Clock, metrics: Counters) {
    this.#log = log
    this.#wal = wal
    this.#clock = clock
    this.#metrics = metrics
  }

  /** Writes the entries and the hard state of a `MsgStorageAppend`; `sync` makes them durable. */
  append(message: Message): void {
    const hardState = hardStateOf(message)
    const previous = this.#log.initialState().hardState
    if (hardState !== undefined) this.#log.setHardState(hardState)
    this.#log.append(message.entries)
    const isTermOrVoteChanged =
      hardState !== undefined && (hardState.term !== previous.term || hardState.vote !== previous.vote)
    if (message.entries.length === 0 && !isTermOrVoteChanged) {
      this.#isCommitUnsaved ||= hardState !== undefined
      return
    }
    const isChanged = hardState !== undefined || this.#isCommitUnsaved
    const startMs = this.#clock.monotonicMs()
    this.#wal.append(isChanged ? this.#log.initialState().hardState : undefined, message.entries)
    this.#metrics.disk.walWriteSeconds.observe((this.#clock.monotonicMs() - startMs) / 1000)
    this.#isCommitUnsaved = false
  }

  /** Replaces the log before a received snapshot by its point in the log. Resolves once that is durable. */
  async install(message: Message, snapshot: Snapshot): Promise<void> {
    this.#log.applySnapshot(snapshot)
    const hardState = hardStateOf(message)
    if (hardState !== undefined) this.#log.setHardState(hardState)
    this.#log.append(message.entries)
    this.#wal.append(this.#log.initialState().hardState, message.entries, snapshot.metadata)
    this.#isCommitUnsaved = false
    await this.#wal.sync()
  }

  /** Writes the commit index that would otherwise go with the next entries. */
  saveCommit(): void {
    if (!this.#isCommitUnsaved) return
    this.#wal.append(this.#log.initialState().hardState, [])
    this.#isCommitUnsaved = false
  }

  /** Calls `done` once everything that is written by now is durable, or `failed`. */
  sync(done: () => void, failed: (error: unknown) => void): void {
    if (this.#syncs++ === 0) this.#syncProgressMs = this.#clock.monotonicMs()
    this.#wal.sync().then(() => {
      this.#syncs--
      this.#syncProgressMs = this.#clock.monotonicMs()
      done()
    }, failed)
  }

  /** For how long no sync has ended, although some are under way. */
  stalledMs(): number {
    return this.#syncs === 0 ? 0 : this.#clock.monotonicMs() - this.#syncProgressMs
  }

  /** Counts a stall from now on, because the member has reacted to it. */
  stallHandled(): void {
    this.#syncProgressMs = this.#clock.monotonicMs()
  }
}

/** The hard state in a message, or undefined. */
function hardStateOf({ term, vote, commit }: Message): HardState | undefined {
  return term !== 0 || vote !== 0n || commit !== 0 ? { term, vote, commit } : undefined
}
