import type { Clock } from '@etcd-ts/platform'
import type { HardState, SnapshotMetadata, Write } from '@etcd-ts/raft'
import type { Wal } from '@etcd-ts/wal'

/**
 * Carries out Raft's writes on the WAL.
 *
 * The commit index need not be durable, so a change to it alone is deferred until the next append or tick.
 */
export class LogWriter {
  syncsDone = 0
  /** The latest that Raft has asked to write. */
  hardState: HardState
  readonly #wal: Wal
  readonly #clock: Clock
  #isUnsaved = false
  /** Number of syncs in flight, and when they last made progress: the first one started, or any one completed. */
  #syncs = 0
  #syncProgressMs = 0

  constructor(hardState: HardState, wal: Wal, clock: Clock) {
    this.hardState = hardState
    this.#wal = wal
    this.#clock = clock
  }

  /** Writes entries and a hard state. They are not durable until `sync` completes. */
  append({ hardState, entries }: Pick<Write, 'hardState' | 'entries'>): void {
    const { term, vote } = this.hardState
    if (hardState !== undefined) {
      this.hardState = hardState
      this.#isUnsaved = true
    }
    if (entries.length === 0 && term === this.hardState.term && vote === this.hardState.vote) return
    this.#wal.append(this.#isUnsaved ? this.hardState : undefined, entries)
    this.#isUnsaved = false
  }

  /** Like `append`, but first resets the log to a received snapshot. Resolves once that is durable. */
  async install(
    { hardState = this.hardState, entries }: Pick<Write, 'hardState' | 'entries'>,
    snapshot: SnapshotMetadata,
  ): Promise<void> {
    this.hardState = hardState
    this.#wal.append(hardState, entries, snapshot)
    this.#isUnsaved = false
    await this.#wal.sync()
  }

  /** Writes a deferred commit index. */
  saveCommit(): void {
    if (!this.#isUnsaved) return
    this.#wal.append(this.hardState, [])
    this.#isUnsaved = false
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
    const { term, vote } = this.hardState
    return durableIndex === appendedIndex && durableState.term === term && durableState.vote === vote
  }

  /** Time for which the syncs in flight have made no progress; 0 if there are none. */
  stalledMs(): number {
    return this.#syncs === 0 ? 0 : this.#clock.monotonicMs() - this.#syncProgressMs
  }
}
