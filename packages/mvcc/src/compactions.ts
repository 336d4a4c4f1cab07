import { ApiError } from '@etcd-ts/api'
import { CompactionStopped, SCHEDULED, compactRows } from './compaction.ts'
import type { LongReads } from './long-reads.ts'
import type { Restored } from './restore.ts'
import type { HashKvResult } from './results.ts'
import { revisionKey } from './revision-key.ts'
import type { Rows } from './rows.ts'
import { COMPACTION_BATCH_ROWS, COMPACTION_PAUSE_MS, type MvccStoreOptions } from './store-options.ts'
import type { Turns } from './turns.ts'

/** So many hashes taken by compactions are remembered. */
const REMEMBERED_HASHES_MAX = 10
/** How often a compaction looks whether the reads that it waits for have ended. */
const LOOK_AGAIN_MS = 10
/**
 * A compaction waits for watchers for this long after its request at most. If they cannot keep up with the writes, each
 * compaction would otherwise wait longer than the last, until the database is full.
 */
export const WATCHER_WAIT_MS_MAX = 60_000

/** The compactions of a store, which run in the background, one after the other. */
export class Compactions {
  readonly #options: MvccStoreOptions
  readonly #turns: Turns
  readonly #longReads: LongReads
  #rows!: Rows
  /** Aborts when the rows are not those of the store any more, or it is closing. */
  #signal!: AbortSignal
  #isClosing = false
  #scheduled = -1
  #finished = -1
  #last: Promise<void> = Promise.resolve()
  /** In the order of their revisions. */
  #hashes: HashKvResult[] = []
  /** Revisions below this one cannot be read; -1 before the first compaction. */
  revision = -1
  /** No read of the history may begin below this revision, or -1. It is below `revision` while compactions wait for readers. */
  retainedRevision = -1

  constructor(options: MvccStoreOptions, turns: Turns, longReads: LongReads) {
    this.#options = options
    this.#turns = turns
    this.#longReads = longReads
  }

  /** Works on `rows` from now on. @param signal aborts when others take their place, or the store is closing */
  adopt(rows: Rows, { scheduled, finished }: Restored, signal: AbortSignal): void {
    this.#rows = rows
    this.#signal = signal
    this.revision = Math.max(scheduled, finished)
    this.retainedRevision = this.revision
    this.#scheduled = scheduled
    this.#finished = finished
    this.#hashes = []
  }

  /** Continues a compaction that was interrupted. */
  resume(): void {
    if (!this.isDone) void this.#runLater(this.#scheduled, this.#finished, false)
  }

  /** Whether the last compaction has finished. */
  get isDone(): boolean {
    return this.#scheduled <= this.#finished
  }

  /** The hashes of the last ten compactions since the start, oldest first. */
  get hashes(): readonly HashKvResult[] {
    return this.#hashes
  }

  /**
   * Makes revisions below `revision` unreadable at once, and removes their rows in the background.
   *
   * @returns a promise that resolves when the rows are removed durably, unless the program ends before that
   * @throws ApiError `compacted`
   */
  compact(revision: bigint): Promise<void> {
    if (revision <= this.revision) throw new ApiError('compacted')
    const target = Number(revision)
    const previous = this.revision
    const previousIsDone = this.#scheduled === this.#finished
    this.revision = target
    this.#scheduled = target
    this.#rows.backend.put('meta', SCHEDULED, revisionKey(target))
    const signal = this.#signal
    const done = this.#runLater(target, previous, previousIsDone).catch(async (error: unknown) => {
      // Rows that replaced those that it was asked for were asked to be compacted, too.
      if (!(error instanceof CompactionStopped) || !signal.aborted || this.#isClosing) throw error
      await this.#last
      if (this.#isClosing) throw error
    })
    done.catch(() => undefined) // who asked need not wait
    return done
  }

  /** @param remember the hash stands for the whole history since `previous` */
  #runLater(revision: number, previous: number, remember: boolean): Promise<void> {
    const { clock, compactionBatchRows, compactionPauseMs } = this.#options
    const signal = this.#signal
    const rows = this.#rows
    const overdueMs = clock.monotonicMs() + WATCHER_WAIT_MS_MAX
    const done = this.#last.then(async () => {
      for (;;) {
        if (signal.aborted) throw new CompactionStopped()
        const isHeld = this.#longReads.hasAnyBelow(revision)
        if (!isHeld || clock.monotonicMs() >= overdueMs) this.retainedRevision = revision
        if (!isHeld) break
        await clock.sleep(LOOK_AGAIN_MS, signal)
      }
      const startedMs = clock.monotonicMs()
      const { hash, removedRows, indexPauseMs } = await compactRows(rows, revision, previous, this.#turns, {
        clock,
        batchRows: compactionBatchRows ?? COMPACTION_BATCH_ROWS,
        pauseMs: compactionPauseMs ?? COMPACTION_PAUSE_MS,
        signal,
        onStep: (tookMs) => this.#options.onCompactionStep?.(tookMs),
      })
      if (rows !== this.#rows) throw new CompactionStopped()
      this.#finished = revision
      if (remember) this.#remember(hash)
      const tookMs = clock.monotonicMs() - startedMs
      this.#options.onCompacted?.({ revision, tookMs, removedRows, indexPauseMs })
    })
    this.#last = done.catch((error: unknown) => {
      if (!(error instanceof CompactionStopped)) this.#options.onFailed(error)
    })
    return done
  }

  #remember(hash: HashKvResult): void {
    this.#hashes.push(hash)
    if (this.#hashes.length > REMEMBERED_HASHES_MAX) this.#hashes.shift()
  }

  /** Resolves when the compaction under way has stopped; the signal must have aborted. It continues when the store is opened again. */
  async close(): Promise<void> {
    this.#isClosing = true
    await this.#last
  }
}
