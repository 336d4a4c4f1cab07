import type { Clock } from '@etcd-ts/platform'
import type { HardState, MemoryStorage, Message, Snapshot } from '@etcd-ts/raft'
import type { Wal } from '@etcd-ts/wal'

/**
 * Persists Raft's entries and hard state, in the in-memory log and in the WAL.
 *
 * The commit index need not be durable, so a change to it alone is deferred until the next append or tick.
 */
export class LogWriter {
  syncsDone = 0
  readonly #log: MemoryStorage
  readonly #wal: Wal
  readonly #clock: Clock
  #isCommitUnsaved = false
  /** Number of syncs in flight, and when they last made progress: the first one started, or any one completed. */
  #syncs = 0
  #syncProgressMs = 0

  constructor(log: MemoryStorage, wal: Wal, clock: Clock) {
    this.#log = log
    this.#wal = wal
    this.#clock = clock
  }

  /** Writes the entries and hard state of a `MsgStorageAppend`. They are not durable until `sync` completes. */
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
    this.#wal.append(isChanged ? this.#log.initialState().hardState : undefined, message.entries)
    this.#isCommitUnsaved = false
  }

  /** Resets the log to the index and term of a received snapshot. Resolves once that is durable. */
  async install(message: Message, snapshot: Snapshot): Promise<void> {
    this.#log.applySnapshot(snapshot)
    const hardState = hardStateOf(message)
    if (hardState !== undefined) this.#log.setHardState(hardState)
    this.#log.append(message.entries)
    this.#wal.append(this.#log.initialState().hardState, message.entries, snapshot.metadata)
    this.#isCommitUnsaved = false
    await this.#wal.sync()
  }

  /** Writes a deferred commit index. */
  saveCommit(): void {
    if (!this.#isCommitUnsaved) return
    this.#wal.append(this.#log.initialState().hardState, [])
    this.#isCommitUnsaved = false
  }

  /** Calls `done` once the entries, term and vote are durable, or `failed` if the sync fails. */
  sync(done: () => void, failed: (error: unknown) => void): void {
    // A commit index alone is not worth a sync, which every pre-vote would have to wait for.
    this.#track(this.#syncs === 0 && this.#isDurable() ? Promise.resolve() : this.#wal.sync(), done, failed)
  }

  /** Resolves once the commit index is durable too. */
  syncCommit(): Promise<void> {
    this.saveCommit()
    return new Promise((resolve, reject) => this.#track(this.#wal.sync(), resolve, reject))
  }

  #track(synced: Promise<void>, done: () => void, failed: (error: unknown) => void): void {
    if (this.#syncs++ === 0) this.#syncProgressMs = this.#clock.monotonicMs()
    synced.then(() => {
      this.#syncs--
      this.syncsDone++
      this.#syncProgressMs = this.#clock.monotonicMs()
      done()
    }, failed)
  }

  #isDurable(): boolean {
    const { durableState, durableIndex, appendedIndex } = this.#wal
    const { term, vote } = this.#log.initialState().hardState
    return durableIndex === appendedIndex && durableState.term === term && durableState.vote === vote
  }

  /** Time for which the syncs in flight have made no progress; 0 if there are none. */
  stalledMs(): number {
    return this.#syncs === 0 ? 0 : this.#clock.monotonicMs() - this.#syncProgressMs
  }
}

/** The hard state carried by `message`. All zeros means that it is unchanged. */
function hardStateOf({ term, vote, commit }: Message): HardState | undefined {
  return term !== 0 || vote !== 0n || commit !== 0 ? { term, vote, commit } : undefined
}
