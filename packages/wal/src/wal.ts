import { join } from 'node:path'
import type { raftpb } from '@etcd-ts/api'
import {
  type Clock,
  type Disk,
  type RetryWhileFull,
  isSyncFailure,
  makeDurableDirectory,
} from '@etcd-ts/platform'
import { checkAppend, checkHardState } from './check-append.ts'
import { type Entry, FrameWriter, type HardState, type SnapshotRecord } from './frame.ts'
import { OpenSegment, type SegmentContext, TEMPORARY_NAME } from './open-segment.ts'
import { type SnapshotPoint, lostSegment, replay, replayIntactPart, validSnapshots } from './replay.ts'
import { SEGMENT_BYTES, type SegmentName, listSegments, segmentName } from './segment.ts'
import { WalError, diskFailure } from './wal-error.ts'
import type { WalLock } from './wal-lock.ts'
import { WriteQueue } from './write-queue.ts'

/** A larger batch is split into several writes. */
const WRITE_BYTES_MAX = 8 << 20

export interface WalOptions {
  /** The size at which a new segment is started. Default: 64,000,000, as in etcd. */
  readonly segmentBytes?: number | undefined
  /** `observe` receives the latency of each fdatasync, and `observeWrite` that of each write. */
  readonly syncs?: {
    readonly clock: Clock
    readonly observe: (durationMs: number) => void
    readonly observeWrite?: (durationMs: number) => void
  }
  /** The WAL extends this lock to each new segment. The caller releases it. */
  readonly lock?: WalLock
  /**
   * An index known to have been durable, such as the last applied one. `open` never truncates that entry. Default: 0
   */
  readonly appliedIndex?: number
  /** Called when `open` has truncated a torn write, with the new end of the segment, or removed a blank file, with 0. */
  readonly onRepaired?: (path: string, offset: number) => void
  /**
   * If set, a full disk does not fail an open WAL: appends wait in memory, and `sync` waits for them. The caller must
   * limit what it appends meanwhile.
   */
  readonly retryWhileFull?: RetryWhileFull
}

export interface NewWalOptions extends WalOptions {
  /** An encoded `etcdserverpb.Metadata`: the member id and cluster id. */
  readonly metadata: Uint8Array
  /**
   * Initial content, created atomically with the WAL. The entries start at index 1, and the snapshot is at the last
   * of them.
   */
  readonly content?: {
    readonly entries: readonly Entry[]
    readonly hardState: HardState
    readonly snapshot?: SnapshotRecord | undefined
  }
}

export interface OpenedWal {
  readonly wal: Wal
  readonly metadata: Uint8Array
  /** Undefined if none was written. Its commit index may be lower than the last one appended, but never higher. */
  readonly hardState: raftpb.HardState | undefined
  /** All entries after the snapshot, in order. The caller owns them. */
  readonly entries: raftpb.Entry[]
}

/**
 * The write-ahead log: entries, hard states and snapshot records, in etcd's format (docs/internals/formats/wal.md).
 *
 * `append` encodes, and `sync` makes all earlier appends durable, with one request to the disk's thread. Appends that no
 * `sync` follows are written in the background. Once the WAL is open, nothing blocks.
 *
 * A message that depends on an entry
 * or a vote must not be sent until a later `sync` has resolved. After the first I/O error every call fails: a failed
 * fdatasync leaves the file in an unknown state, and a successful retry would prove nothing.
 *
 * The ordering of writes, syncs and segment cuts is a single invariant, so it is kept in one class.
 */
export class Wal {
  readonly #context: SegmentContext
  readonly #metadata: Uint8Array
  readonly #syncs: WalOptions['syncs']
  readonly #queue: WriteQueue
  /** The frames that have not been queued yet. */
  #writer: FrameWriter
  /** Takes turns with `#writer`, so that frames are not copied while they wait for the disk. */
  #spareWriter: FrameWriter | undefined
  /** The segments whose names are durable, oldest first. */
  readonly #segments: SegmentName[]
  /** The segment that the queue has reached. Only its operations write to it. */
  #tail: OpenSegment
  /** The last segment, and its size, once the queue is done. */
  #lastName: SegmentName
  #lastBytes: number
  #purged: Promise<unknown> = Promise.resolve()
  #segmentBytes: number

  #appendedIndex: number
  #durableIndex: number
  /** The value of `#durableIndex` once the sync in flight completes. */
  #syncingIndex = 0
  #durableState: HardState
  /** The value of `#durableState` once the sync in flight completes. */
  #syncingState: HardState
  /** The latest hard state passed to `append`. */
  #state: HardState | undefined
  /** The latest hard state encoded. Its commit index may lag behind that of `#state`. */
  #writtenState: HardState
  /** The highest index that `open` found in a record, even an overwritten one. 0 once `#leaveOverwritten` has cut. */
  #highestIndex = 0
  #releasedIndex = 0
  #bytesWritten = 0
  #queuedBytes = 0

  /** Counts appends, to track which of them a sync covers. */
  #appends = 0
  #syncedAppends = 0
  #syncingAppends = 0
  #round: Promise<void> | undefined
  #nextRound: Promise<void> | undefined
  #failure: WalError | undefined
  #isClosed = false

  private constructor(
    context: SegmentContext,
    { syncs, retryWhileFull }: WalOptions,
    found: {
      metadata: Uint8Array
      state: HardState | undefined
      lastIndex: number
      segments: SegmentName[]
      tail: OpenSegment
      writer: FrameWriter
    },
  ) {
    this.#context = context
    this.#syncs = syncs
    this.#metadata = found.metadata
    this.#state = found.state
    this.#writtenState = found.state ?? { term: 0, vote: 0n, commit: 0 }
    this.#durableState = this.#syncingState = this.#writtenState
    this.#appendedIndex = found.lastIndex
    this.#durableIndex = found.lastIndex
    this.#segments = found.segments
    this.#tail = found.tail
    this.#lastName = found.tail.name
    this.#lastBytes = found.tail.sizeBytes
    this.#segmentBytes = context.bytesMax
    this.#writer = found.writer
    this.#queue = new WriteQueue(retryWhileFull, (error) =>
      this.#fail(isSyncFailure(error) ? 'cannot sync' : 'cannot write', error),
    )
  }

  /**
   * Whether the directory has any `.wal` file, even a misnamed one. Hidden files, such as those that macOS adds, are
   * ignored.
   */
  static exists(disk: Disk, dir: string): boolean {
    return disk.stat(dir)?.kind === 'directory' && disk.list(dir).some((name) => /^[^.].*\.wal$/.test(name))
  }

  /**
   * Creates a WAL and any missing parent directories, and blocks until they are durable. Creation is atomic.
   *
   * The directory itself is never renamed or replaced, because it may be a mount point or a symlink, or hold other
   * files.
   *
   * @throws WalError `conflict` if a WAL exists, `failed` on an I/O error
   */
  static create(disk: Disk, dir: string, options: NewWalOptions): Wal {
    const checkNew = (): void => {
      if (Wal.exists(disk, dir)) throw new WalError('conflict', `wal: ${dir} already contains a WAL`)
    }
    checkNew()
    const { entries = [], hardState, snapshot } = options.content ?? {}
    const first = segmentName(0, 0)
    const writer = new FrameWriter(0)
    writer.crcRecord()
    writer.metadata(options.metadata)
    writer.snapshot({ index: 0, term: 0 })
    for (const entry of entries) writer.entry(entry)
    if (hardState !== undefined) writer.state(hardState.term, hardState.vote, hardState.commit)
    if (snapshot !== undefined) writer.snapshot(snapshot)
    const context = contextOf(disk, dir, options)
    try {
      makeDurableDirectory(disk, dir)
      // Check again under the lock: another process may have created the WAL since the first check.
      const tail = OpenSegment.first(context, first, writer.encoded, checkNew)
      writer.clear()
      return new Wal(context, options, {
        metadata: new Uint8Array(options.metadata),
        state: hardState,
        lastIndex: entries.length,
        segments: [first],
        tail,
        writer,
      })
    } catch (error) {
      throw error instanceof WalError ? error : diskFailure(`wal: cannot create ${dir}`, error)
    }
  }

  /**
   * Replays the WAL from a snapshot and opens it for writing. Blocks until everything it has read is durable.
   *
   * A torn write at the end is truncated, and the original segment is kept as `<name>.broken`. Corruption is not
   * repaired; tail.ts distinguishes the two. A last segment that was never written is removed.
   *
   * @param snapshot one of `snapshotsIn`, or index 0 and term 0 for the whole WAL
   * @throws WalError `corrupt`, `missing`, `conflict`, or `failed` on an I/O error; DirectoryInUseError
   */
  static open(disk: Disk, dir: string, snapshot: SnapshotPoint, options: WalOptions = {}): OpenedWal {
    options.lock?.addNewest()
    const { metadata, hardState, entries, lastIndex, highestIndex, tail, blank } = replay(disk, dir, snapshot)
    const { appliedIndex = 0 } = options
    if (tail.isTorn && lastIndex < appliedIndex) {
      const location = `${join(dir, tail.segment.name)}: offset ${tail.offset}`
      const evidence = `the valid part ends at entry ${lastIndex}, but entry ${appliedIndex} has been applied`
      throw new WalError('corrupt', `wal: ${location}: corrupt: ${evidence}`)
    }
    if (blank[0] !== undefined && lastIndex < appliedIndex) throw lostSegment(dir, blank[0])
    try {
      for (const { name } of blank.toReversed()) {
        disk.unlink(join(dir, name))
        options.onRepaired?.(join(dir, name), 0)
      }
      if (blank.length > 0) options.lock?.addNewest()
      for (const name of disk.list(dir)) if (TEMPORARY_NAME.test(name)) disk.unlink(join(dir, name))
      const context = contextOf(disk, dir, options)
      const last = OpenSegment.last(context, tail)
      if (tail.isTorn) options.onRepaired?.(join(dir, tail.segment.name), tail.offset)
      // A killed process may have left renames that are only in the page cache.
      disk.syncDirectoryNow(dir)
      makeDurableDirectory(disk, dir)
      const wal = new Wal(context, options, {
        metadata,
        state: hardState,
        lastIndex,
        segments: listSegments(disk, dir),
        tail: last,
        writer: new FrameWriter(tail.crc),
      })
      wal.#highestIndex = highestIndex
      return { wal, metadata, hardState, entries }
    } catch (error) {
      throw diskFailure(`wal: cannot open ${join(dir, tail.segment.name)} for writing`, error)
    }
  }

  /**
   * Replays the WAL from a snapshot without modifying it.
   *
   * @param snapshot see `open`
   * @throws WalError as for `open`
   */
  static read(disk: Disk, dir: string, snapshot: SnapshotPoint): Omit<OpenedWal, 'wal'> {
    const { metadata, hardState, entries } = replay(disk, dir, snapshot)
    return { metadata, hardState, entries }
  }

  /**
   * Replays a corrupt WAL up to the first corruption, without modifying it.
   *
   * @param snapshot any snapshot that the WAL records, even one that `snapshotsIn` cannot confirm
   * @param onCorruption receives the problem and its location
   * @throws WalError if not even the start is usable
   */
  static salvage(
    disk: Disk,
    dir: string,
    snapshot: SnapshotPoint,
    onCorruption: (error: WalError) => void,
  ): Omit<OpenedWal, 'wal'> {
    const { metadata, hardState, entries } = replayIntactPart(disk, dir, snapshot, onCorruption)
    return { metadata, hardState, entries }
  }

  /**
   * Returns the committed snapshot records, oldest first. A `.snap` file is valid only if it matches one of them. The
   * first is {0, 0}, unless its segment has been purged.
   *
   * @param since records below this index may be omitted, which saves reading older segments
   * @throws WalError as for `open`
   */
  static snapshotsIn(disk: Disk, dir: string, since = 0): SnapshotPoint[] {
    return validSnapshots(disk, dir, since)
  }

  /** The index of the last entry or snapshot appended. */
  get appendedIndex(): number {
    return this.#appendedIndex
  }

  /** The index up to which entries are durable. */
  get durableIndex(): number {
    return this.#durableIndex
  }

  /** The latest hard state that is durable. */
  get durableState(): HardState {
    return this.#durableState
  }

  /** The first index that the current segment can hold; 0 for the very first segment. */
  get segmentIndex(): number {
    return this.#lastName.index
  }

  /** The size of the frames that wait in memory for the disk. */
  get unwrittenBytes(): number {
    return this.#queuedBytes + this.#writer.length
  }

  get bytesWritten(): number {
    return this.#bytesWritten
  }

  /**
   * Appends the snapshot record, the entries and the hard state, in that order. They are not durable until `sync`.
   *
   * Invariant: a commit index is written only when the entries up to it are durable. Until then a lower one is
   * written, and the given one follows in a later write, which starts at the latest when `sync` resolves.
   *
   * A snapshot beyond the durable entries comes from the leader, and nothing is written after its record until that
   * is durable. The `.snap` file of any snapshot must be durable before the call.
   *
   * @param hardState undefined if unchanged
   * @param entries consecutive; they overwrite any existing entries from their first index on
   * @throws WalError `failed` after any I/O error, `misuse` if the entries would leave a gap or a vote would be lost
   */
  append(hardState: HardState | undefined, entries: readonly Entry[], snapshot?: SnapshotRecord): void {
    this.#encode(hardState, entries, snapshot)
    this.#appendState()
    if (this.#round === undefined) void Promise.resolve().then(this.#flushIfIdle)
  }

  /**
   * Like `append` and `sync`, for entries that must not be found without their commit index. Both go into one write,
   * which is synced before the next: a frame after it would make a torn write look like corruption.
   */
  async appendCommitted(
    hardState: HardState,
    entries: readonly Entry[],
    snapshot?: SnapshotRecord,
  ): Promise<void> {
    this.#encode(hardState, entries, snapshot)
    this.#encodeState(this.#appendedIndex)
    this.#flush(true)
    await this.sync()
  }

  #encode(hardState: HardState | undefined, entries: readonly Entry[], snapshot?: SnapshotRecord): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#isClosed) throw new WalError('misuse', 'wal: the log is closed')
    checkAppend(this.#appendedIndex, entries, snapshot)
    if (hardState !== undefined) checkHardState(this.#writtenState, hardState)
    if (snapshot !== undefined) this.#leaveOverwritten(snapshot.index)
    if (snapshot !== undefined || entries.length > 0) this.#appends++
    if (hardState !== undefined) this.#state = hardState
    if (snapshot !== undefined) this.#encodeSnapshot(snapshot)
    if (entries.length > 0) this.#encodeEntries(entries)
  }

  /**
   * Resolves when all earlier appends are durable. This is a group commit: one fdatasync runs at a time, and all
   * calls that arrive during it share the next.
   *
   * @throws WalError `failed` on an I/O error, after which the member must stop
   */
  sync(): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure)
    if (this.#nextRound !== undefined) return this.#nextRound
    if (this.#round !== undefined) {
      if (this.#syncingAppends === this.#appends) return this.#round
      this.#nextRound = this.#round.then(() => {
        this.#nextRound = undefined
        return this.#startRound()
      })
      return this.#nextRound
    }
    return this.#syncedAppends === this.#appends ? Promise.resolve() : this.#startRound()
  }

  /** Ends segments at this size if it is below `segmentBytes`, from the next append on. `purge` then frees more. */
  limitSegments(sizeBytes: number): void {
    this.#segmentBytes = Math.min(sizeBytes, this.#context.bytesMax)
  }

  /** Allows `purge` to delete the segments that end before entry `index`. */
  releaseTo(index: number): void {
    this.#releasedIndex = Math.max(this.#releasedIndex, index)
  }

  /**
   * Deletes released segments, oldest first, until at most `keep` remain.
   *
   * @returns the names of the deleted segments
   * @throws WalError `failed` on an I/O error, after which the member must stop
   */
  purge({ keep }: { readonly keep: number }): Promise<string[]> {
    // One at a time: a crash must not leave a gap between the segments.
    const purged = this.#purged.then(() => this.#purge(keep))
    this.#purged = purged
    return purged
  }

  async #purge(keep: number): Promise<string[]> {
    const { disk, dir } = this.#context
    const purged: string[] = []
    for (;;) {
      const [oldest, next] = this.#segments
      if (oldest === undefined || next === undefined) return purged
      if (this.#segments.length <= keep || next.index > this.#releasedIndex) return purged
      try {
        this.#context.lock?.releaseBefore(next.sequence)
        await disk.unlinkAsync(join(dir, oldest.name))
        this.#segments.shift()
        purged.push(oldest.name)
        await disk.syncDirectory(dir)
      } catch (error) {
        throw this.#fail(`cannot purge ${oldest.name}`, error)
      }
    }
  }

  /** Syncs all appends, unless the WAL has failed, and closes the files. */
  async close(): Promise<void> {
    if (this.#isClosed) return
    this.#isClosed = true
    try {
      while (
        this.#failure === undefined &&
        (this.#round !== undefined || this.#syncedAppends !== this.#appends)
      ) {
        await (this.#round ?? this.sync())
      }
    } finally {
      this.#tail.close()
    }
  }

  #fail(what: string, cause: unknown): WalError {
    this.#failure ??= diskFailure(`wal: ${what}`, cause)
    return this.#failure
  }

  /**
   * etcd skips the entries up to its snapshot, and so misses that they have overwritten later ones. If no entry follows
   * the snapshot, it would take those for its log. It reads no segment before one that has the snapshot's index.
   */
  #leaveOverwritten(snapshotIndex: number): void {
    if (snapshotIndex !== this.#appendedIndex || this.#highestIndex <= snapshotIndex) return
    this.#highestIndex = 0
    this.#cut(snapshotIndex)
  }

  /**
   * The snapshot may replace entries that were never committed. The commit index therefore moves to the snapshot in
   * one step, which also makes the record valid before any entry follows it. A lower one would commit those entries.
   */
  #encodeSnapshot(snapshot: SnapshotRecord): void {
    const { index } = snapshot
    this.#writer.snapshot(snapshot)
    if (index > this.#durableIndex) {
      this.#appendedIndex = Math.max(this.#appendedIndex, index)
      this.#flush(true)
    }
    if (index > this.#writtenState.commit) this.#encodeState(index)
  }

  #encodeEntries(entries: readonly Entry[]): void {
    const before = entries[0]!.index - 1
    // The new entries are not durable yet, even if those that they overwrite were.
    this.#durableIndex = Math.min(this.#durableIndex, before)
    this.#syncingIndex = Math.min(this.#syncingIndex, before)
    for (let i = 0; i < entries.length; i++) {
      this.#writer.entry(entries[i]!)
      if (this.#writer.length > WRITE_BYTES_MAX) this.#flush()
    }
    this.#appendedIndex = before + entries.length
  }

  /** @param commitMax the entries up to this index are durable, and are the ones that the commit index refers to */
  #encodeState(commitMax: number): void {
    if (this.#state === undefined) return
    const { term, vote } = this.#state
    const written = this.#writtenState
    const commit = Math.max(written.commit, Math.min(this.#state.commit, commitMax))
    if (term === written.term && vote === written.vote && commit === written.commit) return
    this.#writer.state(term, vote, commit)
    this.#writtenState = { term, vote, commit }
    this.#appends++
  }

  /** Ends an append with the hard state, if it has changed. */
  #appendState(): void {
    this.#encodeState(this.#durableIndex)
    if (this.#lastBytes + this.#writer.length >= this.#segmentBytes) this.#cut()
  }

  /** A round takes the frames along, at its start or its end. */
  readonly #flushIfIdle = (): void => {
    if (this.#round === undefined && this.#nextRound === undefined) this.#flush()
  }

  /** Queues the encoded frames. If `isSynced`, no later frame reaches the file before these and all earlier ones are durable. */
  #flush(isSynced = false): void {
    const writer = this.#writer
    if (writer.length === 0 && !isSynced) return
    this.#writer = this.#spareWriter ?? new FrameWriter(0)
    this.#writer.crc = writer.crc
    this.#spareWriter = undefined
    this.#bytesWritten += writer.length
    this.#queuedBytes += writer.length
    this.#lastBytes += writer.length
    this.#queue.add(() => this.#write(writer, isSynced))
  }

  async #write(writer: FrameWriter, isSynced: boolean): Promise<void> {
    const tail = this.#tail
    const startMs = this.#syncs?.clock.monotonicMs() ?? 0
    const writeMs = await tail.write(writer.encoded, isSynced)
    if (writer.length > 0) this.#syncs?.observeWrite?.(writeMs)
    this.#queuedBytes -= writer.length
    // If the rename finds the disk full, the next attempt must not write the frames again.
    writer.clear()
    if (isSynced) this.#syncs?.observe(Math.max(0, this.#syncs.clock.monotonicMs() - startMs - writeMs))
    if (isSynced && tail.isTemporary) {
      await tail.makeNameDurable()
      this.#segments.push(tail.name)
    }
    this.#spareWriter = writer
  }

  /** Ends the current segment, makes it durable, and starts the next under a temporary name. */
  #cut(index = this.#appendedIndex + 1): void {
    const name = segmentName(this.#lastName.sequence + 1, index)
    this.#flush()
    this.#queue.add(() => this.#tail.end())
    this.#flush(true)
    this.#queue.add(async () => {
      const next = await OpenSegment.next(this.#context, name)
      this.#tail.retire()
      this.#tail = next
    })
    this.#lastName = name
    this.#lastBytes = 0
    const { term, vote, commit } = this.#writtenState
    this.#writer.crcRecord()
    this.#writer.metadata(this.#metadata)
    if (term !== 0 || vote !== 0n || commit !== 0) this.#writer.state(term, vote, commit)
    this.#appends++
  }

  #startRound(): Promise<void> {
    this.#round = this.#syncRound()
    return this.#round
  }

  async #syncRound(): Promise<void> {
    try {
      this.#syncStarts()
      this.#flush(true)
      await this.#queue.done
      this.#synced()
      // The entries are durable, so the commit index may now be written.
      if (Math.min(this.#state?.commit ?? 0, this.#durableIndex) > this.#writtenState.commit)
        this.#appendState()
      this.#round = undefined
      this.#flushIfIdle()
    } catch (error) {
      throw this.#fail('cannot sync', error)
    }
  }

  #syncStarts(): void {
    this.#syncingAppends = this.#appends
    this.#syncingIndex = this.#appendedIndex
    this.#syncingState = this.#writtenState
  }

  #synced(): void {
    this.#durableState = this.#syncingState
    this.#syncedAppends = Math.max(this.#syncedAppends, this.#syncingAppends)
    this.#durableIndex = Math.max(this.#durableIndex, this.#syncingIndex)
  }
}

function contextOf(
  disk: Disk,
  dir: string,
  { segmentBytes = SEGMENT_BYTES, lock }: WalOptions,
): SegmentContext {
  return { disk, dir, bytesMax: segmentBytes, lock }
}
