import { ApiError } from '@etcd-ts/api'
import { type KnownChecksum, rowBytes } from '@etcd-ts/backend'
import type { Limits, Scheduler, Task } from '@etcd-ts/platform'
import type { KeyIndex } from '../index/key-index.ts'
import type { RevisionPins } from '../read/pins.ts'
import type { HashKvResult } from '../results.ts'
import { isRevisionKey, isTombstoneKey, readMain, readSub, revisionKey } from '../rows/revision-key.ts'
import type { Rows } from '../rows/rows.ts'
import { scanRows } from '../rows/scan.ts'
import { VerifiedRows } from '../rows/verified-rows.ts'
import { COMPACTION_BATCH_ROWS, COMPACTION_PAUSE_MS, type MvccStoreOptions } from '../store-options.ts'
import { HistoryHash, leftBy } from './hash.ts'
import type { Mutex } from './mutex.ts'
import { Pacer, type PausingTask } from './pacer.ts'
import { FINISHED, type Restored, SCHEDULED } from './restore.ts'

const REMEMBERED_HASHES_MAX = 10
/** The backend hands all rows of a commit to LMDB in one event-loop iteration, so a compaction commits after this many. */
const COMMIT_ROWS = 2000
/**
 * The longest that a compaction waits for watchers, counted from its request. Without a limit, watchers that cannot
 * keep up would delay each compaction longer than the last, until the database is full.
 */
export const WATCHER_WAIT_MS_MAX = 60_000

/** The tombstones that a compaction keeps at its own revision, and their `rowBytes`. */
interface KeptTombstones {
  readonly revision: number
  bytes: number
}

interface Run {
  readonly revision: number
  /** The revision of the compaction before it, or -1. */
  readonly previous: number
  /** Whether to keep the hash, which is comparable only if the compaction at `previous` had finished. */
  readonly remember: boolean
}

export class Compactions {
  readonly #options: MvccStoreOptions
  readonly #scheduler: Scheduler
  /** Keeps a compaction from changing rows or the index while a hash reads them. */
  readonly #mutex: Mutex
  readonly #pins: RevisionPins
  #rows!: Rows
  /** Aborts when the store's rows are replaced or the store closes. */
  #signal!: AbortSignal
  #isClosing = false
  #scheduled = -1
  #finished = -1
  #last: Promise<void> = Promise.resolve()
  /** That of the latest compaction. */
  #pacer: Pacer | undefined
  /** In revision order. */
  #hashes: HashKvResult[] = []
  /** Revisions below this one cannot be read; -1 before the first compaction. */
  revision = -1
  /** The oldest revision that the history still has, or -1. It lags `revision` while a compaction waits for readers. */
  retainedRevision = -1
  /** @see MvccStore.keptTombstoneBytes */
  #kept: KeptTombstones = { revision: -1, bytes: 0 }

  constructor(options: MvccStoreOptions, scheduler: Scheduler, mutex: Mutex, pins: RevisionPins) {
    this.#options = options
    this.#scheduler = scheduler
    this.#mutex = mutex
    this.#pins = pins
  }

  /** Switches to `rows`. @param signal aborts when they are replaced or the store closes */
  adopt(rows: Rows, { scheduled, finished, keptBytes }: Restored, signal: AbortSignal): void {
    this.#rows = rows
    this.#signal = signal
    this.revision = Math.max(scheduled, finished)
    this.retainedRevision = this.revision
    this.#scheduled = scheduled
    this.#finished = finished
    this.#kept = { revision: finished, bytes: keptBytes }
    this.#hashes = []
    this.#pacer = undefined
  }

  /** Resumes a compaction that was interrupted. */
  resume(): void {
    if (!this.isDone)
      void this.#enqueue({ revision: this.#scheduled, previous: this.#finished, remember: false })
  }

  get isDone(): boolean {
    return this.#scheduled <= this.#finished
  }

  get keptTombstoneBytes(): number {
    return this.#kept.bytes
  }

  /** The hashes of the last ten compactions since the start, oldest first. */
  get hashes(): readonly HashKvResult[] {
    return this.#hashes
  }

  /** See `MvccStore.compact`. @throws ApiError `compacted` */
  compact(revision: bigint): Promise<void> {
    if (revision <= this.revision) throw new ApiError('compacted')
    const target = Number(revision)
    const previous = this.revision
    const previousIsDone = this.#scheduled === this.#finished
    this.revision = target
    this.#scheduled = target
    this.#rows.backend.put('meta', SCHEDULED, revisionKey(target))
    const signal = this.#signal
    const run = { revision: target, previous, remember: previousIsDone }
    const done = this.#enqueue(run).catch(async (error: unknown) => {
      // A snapshot has replaced the rows. It includes this compaction, so wait for that to finish instead.
      if (error !== signal.reason || this.#isClosing) throw error
      await this.#last
      if (this.#isClosing) throw error
    })
    done.catch(() => undefined) // the caller need not await it
    return done
  }

  /** @see MvccStore.assistCompaction */
  assist(): Task<void> | undefined {
    return this.#pacer?.isBehind === true ? this.#pacer.assist() : undefined
  }

  #enqueue({ revision: requested, previous, remember }: Run): Promise<void> {
    const { clock } = this.#options
    const signal = this.#signal
    const rows = this.#rows
    const overdueMs = clock.monotonicMs() + WATCHER_WAIT_MS_MAX
    const done = this.#last.then(async () => {
      signal.throwIfAborted()
      if (requested <= this.#finished) return
      // Compactions that have queued up run as one, so that they cannot fall further and further behind.
      const revision = remember || this.#pins.hasAnyBelow(this.#scheduled) ? requested : this.#scheduled
      await this.#waitForReaders(revision, overdueMs, signal)
      await this.#run(rows, { revision, previous, remember }, signal)
    })
    this.#last = done.catch((error: unknown) => {
      if (error !== signal.reason) this.#options.onFailed(error)
    })
    return done
  }

  async #run(rows: Rows, { revision, previous, remember }: Run, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options
    rows.sizes.forgetBefore(revision)
    const startedMs = clock.monotonicMs()
    await rows.index.deletions.written(revision, signal)
    const scheduler = this.#scheduler
    const putSteps = (): number => rows.putWeight / scheduler.limits.rowsPerStep
    const pacer = new Pacer({ scheduler, mutex: this.#mutex, signal, cold: rows.cold, putSteps })
    this.#pacer = pacer
    const kept = await pacer.run(leftBy(rows.index, revision))
    const hash = new HistoryHash(rows.index, revision, previous, kept)
    const removal = new RowRemoval(rows, revision, this.#kept, hash, scheduler.limits)
    await pacer.run(this.#removeRows(rows, removal, signal), (ms) => this.#options.onCompactionStep?.(ms))
    // The hash of an incomplete history would make the leader raise the CORRUPT alarm for the whole cluster.
    const corruption = rows.checkCount(revision, hash.rows - removal.removedRows)
    let indexPauseMs = 0
    await pacer.run(compactIndex(rows.index, revision, scheduler.limits), (tookMs) => {
      indexPauseMs = Math.max(indexPauseMs, tookMs)
    })
    signal.throwIfAborted()
    rows.backend.put('meta', FINISHED, revisionKey(revision))
    this.#kept = removal.kept
    await rows.backend.commit()
    if (rows !== this.#rows) throw signal.reason
    this.#finished = revision
    if (remember && corruption === undefined)
      this.#remember({ hash: hash.value, revision, compactRevision: previous })
    const tookMs = clock.monotonicMs() - startedMs
    this.#options.onCompacted?.({ revision, tookMs, removedRows: removal.removedRows, indexPauseMs })
  }

  /**
   * Waits until no pin is below `revision`. At `overdueMs` it raises `retainedRevision` regardless, which ends the watchers' pin.
   * The remaining pins belong to reads, which end by themselves.
   */
  async #waitForReaders(revision: number, overdueMs: number, signal: AbortSignal): Promise<void> {
    const { clock } = this.#options
    const pins = this.#pins
    signal.throwIfAborted()
    const timer = clock.setTimer(overdueMs - clock.monotonicMs(), () => {
      if (!signal.aborted) this.retainedRevision = revision
      pins.changed.notify()
    })
    try {
      while (pins.hasAnyBelow(revision)) await pins.changed.wait(signal)
      signal.throwIfAborted()
      this.retainedRevision = revision
    } finally {
      timer.cancel()
    }
  }

  /** Removes the unreadable rows, with the configured pause after each batch of them. */
  *#removeRows(rows: Rows, removal: RowRemoval, signal: AbortSignal): PausingTask<void> {
    const options = this.#options
    const { compactionBatchRows = COMPACTION_BATCH_ROWS, compactionPauseMs = COMPACTION_PAUSE_MS } = options
    const batchRows = compactionBatchRows > 0 ? compactionBatchRows : Infinity
    for (let committedRows = 0, pausedRows = 0; ;) {
      const hasMore = yield* removal.next({
        scannedMax: Math.min(batchRows, COMMIT_ROWS),
        removedMax: pausedRows + batchRows - removal.removedRows,
      })
      if (!hasMore) return
      const isCommitDue = removal.removedRows - committedRows >= COMMIT_ROWS
      if (isCommitDue) committedRows = removal.removedRows
      const isPauseDue = removal.removedRows - pausedRows === batchRows
      if (isPauseDue) pausedRows = removal.removedRows
      const pause = (): Promise<unknown> =>
        Promise.all([
          isCommitDue && rows.backend.commit(),
          // oxlint-disable-next-line no-restricted-properties -- the pause that --compaction-sleep-interval asks for
          isPauseDue && compactionPauseMs > 0 && options.clock.sleep(compactionPauseMs, signal),
        ])
      // Even a pause with nothing to wait for lets a hash take the mutex.
      yield pause
    }
  }

  #remember(hash: HashKvResult): void {
    this.#hashes.push(hash)
    if (this.#hashes.length > REMEMBERED_HASHES_MAX) this.#hashes.shift()
  }

  /** Waits for the running compaction to stop; the signal must have aborted. It resumes when the store is reopened. */
  async close(): Promise<void> {
    this.#isClosing = true
    await this.#last
  }
}

/** Removes the rows that a compaction makes unreadable, and adds every row that it scans to the compaction's hash. */
class RowRemoval {
  readonly #rows: Rows
  readonly #revision: number
  readonly #hash: HistoryHash
  readonly #limits: Limits
  /** The scan moves the rows that stay from `Rows.verified` to here. */
  readonly #verified = new VerifiedRows()
  /** Where the scan continues; undefined at its end. */
  #from: Uint8Array | undefined = new Uint8Array(0)
  /** Scanned, but not removed yet. In key order. */
  readonly #unreadable: { key: Uint8Array; valueLength: number }[] = []
  readonly #keptBefore: KeptTombstones
  readonly kept: KeptTombstones
  removedRows = 0

  /** @param keptBefore the previous compaction's, which is reduced as its tombstones are removed */
  constructor(rows: Rows, revision: number, keptBefore: KeptTombstones, hash: HistoryHash, limits: Limits) {
    this.#rows = rows
    this.#revision = revision
    this.#keptBefore = keptBefore
    this.kept = { revision, bytes: 0 }
    this.#hash = hash
    this.#limits = limits
  }

  /** Scans and removes the next rows. @returns whether rows are left */
  *next({ scannedMax, removedMax }: { scannedMax: number; removedMax: number }): Task<boolean> {
    const unreadable = this.#unreadable
    if (unreadable.length === 0 && this.#from !== undefined)
      this.#from = yield* this.#scan(this.#from, scannedMax)
    for (const { key, valueLength } of unreadable.splice(0, removedMax)) {
      this.#rows.remove(key, valueLength)
      if (isTombstoneKey(key) && readMain(key) === this.#keptBefore.revision)
        this.#keptBefore.bytes -= rowBytes(key.length, valueLength)
      if (++this.removedRows % this.#limits.rowsPerStep === 0) yield
    }
    if (unreadable.length > 0 || this.#from !== undefined) return true
    // What the scan has left there is above its revision.
    this.#verified.append(this.#rows.verified)
    this.#rows.verified = this.#verified
    return false
  }

  /** A row that is to be removed is read regardless, because LMDB trusts its pages when it frees them. */
  readonly #known: KnownChecksum = Object.assign(
    (key: Uint8Array, place: number) => {
      const { verified } = this.#rows
      return verified.startsWith(key, place) && !this.#isUnreadable(key, verified.id)
        ? verified.checksum
        : undefined
    },
    {
      expects: (key: Uint8Array) =>
        isRevisionKey(key) && !this.#isUnreadable(key, this.#rows.verified.idOf(key)),
    },
  )

  #scan(from: Uint8Array, rowsMax: number): Task<Uint8Array | undefined> {
    const range = {
      bucket: 'key',
      from,
      to: revisionKey(this.#revision + 1),
      rowsMax,
      known: this.#known,
    } as const
    return scanRows(this.#rows.backend, range, this.#limits, (key, value, stored) => {
      const { verified } = this.#rows
      const id = stored?.isUnread === true ? verified.id : this.#hash.idOf(value)
      verified.dropThrough(key)
      this.#hash.add(key, value, stored, id)
      if (this.#isUnreadable(key, id))
        this.#unreadable.push({ key: new Uint8Array(key), valueLength: value.length })
      else if (isTombstoneKey(key)) this.kept.bytes += rowBytes(key.length, value.length)
      else if (stored?.place !== undefined)
        this.#verified.push(readMain(key), readSub(key), id, stored.place, stored.checksum)
    })
  }

  #isUnreadable(key: Uint8Array, id: number): boolean {
    const main = readMain(key)
    // A tombstone below the compaction revision is removed together with the generation that it ended.
    if (id === 0 || (isTombstoneKey(key) && main < this.#revision)) return true
    return !this.#rows.index.survives(id, main, readSub(key), this.#revision)
  }
}

/** Drops compacted revisions and deleted keys from the index, then merges the nodes that this has left sparse. */
function* compactIndex(index: KeyIndex, revision: number, { rowsPerStep }: Limits): Task<void> {
  for (let id = 1; id !== 0; id = index.compact(id, rowsPerStep, revision)) yield
  for (let place = index.tidy(0); place !== undefined; place = index.tidy(place)) yield
}
