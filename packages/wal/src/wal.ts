import { join } from 'node:path'
import type { raftpb } from '@etcd-ts/api'
import { type Clock, type Disk, makeDurableDirectory } from '@etcd-ts/platform'
import { checkAppend } from './check-append.ts'
import { type Entry, FrameWriter, type HardState, type SnapshotRecord } from './frame.ts'
import { OpenSegment, type SegmentPlace, TEMPORARY_NAME } from './open-segment.ts'
import { type SnapshotPoint, replay, replaySoundPart, validSnapshots } from './replay.ts'
import { type SegmentName, listSegments, segmentName } from './segment.ts'
import { WalError, diskFailure } from './wal-error.ts'
import type { WalLock } from './wal-lock.ts'

/** A segment that has reached this size is full, like in etcd. */
const SEGMENT_BYTES = 64_000_000
/** A batch larger than this goes to the disk in several writes. */
const WRITE_BYTES_MAX = 8 << 20

export interface WalOptions {
  /** Size at which a segment is full; default: 64,000,000, like in etcd. */
  readonly segmentBytes?: number
  /** `observe` is called with the time that each fdatasync took. */
  readonly syncs?: { readonly clock: Clock; readonly observe: (durationMs: number) => void }
  /** The lock on the directory, which the log moves to its new segments. The caller releases it. */
  readonly lock?: WalLock
  /** Index of an entry that is known to have been durable, such as the last applied one. `open` never cuts it off. Default: 0 */
  readonly appliedIndex?: number
  /** Is told when `open` has removed a write that was cut off, and where the segment ends now. */
  readonly onRepaired?: (path: string, offset: number) => void
}

export interface NewWalOptions extends WalOptions {
  /** An encoded `etcdserverpb.Metadata`, which says whose log it is. */
  readonly metadata: Uint8Array
  /** What the log contains from the moment that it exists. The entries begin at index 1; the snapshot is at the last one. */
  readonly content?: {
    readonly entries: readonly Entry[]
    readonly hardState: HardState
    readonly snapshot?: SnapshotRecord | undefined
  }
}

/** What `Wal.open` found. */
export interface OpenedWal {
  readonly wal: Wal
  /** The metadata that `Wal.create` was given. */
  readonly metadata: Uint8Array
  /** Undefined if the log has none. Its commit index may be lower than the last one appended, but never higher. */
  readonly hardState: raftpb.HardState | undefined
  /** All entries after the snapshot, in order. The caller owns them. */
  readonly entries: raftpb.Entry[]
}

/**
 * The write-ahead log: entries, hard states and snapshot points, in etcd's format (docs/internals/formats/wal.md).
 *
 * `append` writes to the page cache, and `sync` makes durable what was appended before it. A message that depends on an entry
 * or a vote must not leave the member before a later `sync` has resolved. After the first disk error the log refuses every
 * call: nobody knows what a failed fdatasync has left on the disk, and trying again proves nothing.
 *
 * The class is long because the order of writes, syncs and new segments is one invariant.
 */
export class Wal {
  readonly #place: SegmentPlace
  readonly #metadata: Uint8Array
  readonly #syncs: WalOptions['syncs']
  readonly #writer: FrameWriter
  /** All segments on the disk, oldest first. The log writes to the last one. */
  readonly #segments: SegmentName[]
  /** Full segments that are not durable yet, oldest first. */
  readonly #full: OpenSegment[] = []
  #tail: OpenSegment

  #appendedIndex: number
  #durableIndex: number
  /** The value that `#durableIndex` will have after the current sync. */
  #syncingIndex = 0
  /** The hard state that the caller gave last. */
  #state: HardState | undefined
  /** The hard state that was written last. Its commit index may be lower. */
  #writtenState: HardState
  /** Index of the newest snapshot point: a commit index that covers it must become durable, too. */
  #snapshotIndex = 0
  #releasedIndex = 0
  #bytesWritten = 0

  /** Counts writes, to know which of them a sync covers. */
  #appends = 0
  #syncedAppends = 0
  #syncingAppends = 0
  #round: Promise<void> | undefined
  #nextRound: Promise<void> | undefined
  #failure: WalError | undefined
  #isClosed = false

  private constructor(
    place: SegmentPlace,
    syncs: WalOptions['syncs'],
    found: {
      metadata: Uint8Array
      state: HardState | undefined
      lastIndex: number
      segments: SegmentName[]
      tail: OpenSegment
      writer: FrameWriter
    },
  ) {
    this.#place = place
    this.#syncs = syncs
    this.#metadata = found.metadata
    this.#state = found.state
    this.#writtenState = found.state ?? { term: 0, vote: 0n, commit: 0 }
    this.#appendedIndex = found.lastIndex
    this.#durableIndex = found.lastIndex
    this.#segments = found.segments
    this.#tail = found.tail
    this.#writer = found.writer
  }

  /** Whether there is a log in the directory, even under a wrong name. Hidden files, such as those of macOS, do not count. */
  static exists(disk: Disk, dir: string): boolean {
    return disk.stat(dir)?.kind === 'directory' && disk.list(dir).some((name) => /^[^.].*\.wal$/.test(name))
  }

  /**
   * Makes a new log and any missing folders above it. It blocks until they are durable. A crash leaves a whole log or none.
   *
   * The directory itself is never renamed or replaced: it may be a mount point or a link, and contain other files.
   *
   * @throws WalError `conflict` when there is a log already, `failed` when the disk refuses
   */
  static create(disk: Disk, dir: string, options: NewWalOptions): Wal {
    const checkNew = (): void => {
      if (Wal.exists(disk, dir)) throw new WalError('conflict', `wal: ${dir} holds a log already`)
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
    const place = placeOf(disk, dir, options)
    try {
      makeDurableDirectory(disk, dir)
      const tail = OpenSegment.next(place, first)
      try {
        // Another process may have been faster, but none can be from now on.
        checkNew()
        tail.write(writer.encoded)
        tail.syncNow()
      } catch (error) {
        tail.close()
        throw error
      }
      return new Wal(place, options.syncs, {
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
   * Reads the log after a snapshot and opens it for writing. It blocks until everything that it has read is durable.
   *
   * If a write was cut off at the end, it is removed, and a copy of the file is kept as `<name>.broken`. Damage is not
   * repaired; tail.ts tells the two apart.
   *
   * @param snapshot one of `snapshotsIn`, or index 0 and term 0 for the whole log
   * @throws WalError `damaged`, `missing`, `conflict`, or `failed` when the disk refuses; DirectoryInUseError
   */
  static open(disk: Disk, dir: string, snapshot: SnapshotPoint, options: WalOptions = {}): OpenedWal {
    options.lock?.addNewest()
    const { metadata, hardState, entries, lastIndex, tail } = replay(disk, dir, snapshot)
    const { appliedIndex = 0 } = options
    if (tail.isTorn && lastIndex < appliedIndex) {
      const place = `${join(dir, tail.segment.name)}: offset ${tail.offset}`
      const evidence = `the valid part ends at entry ${lastIndex}, but entry ${appliedIndex} has been applied`
      throw new WalError('damaged', `wal: ${place}: damaged: ${evidence}`)
    }
    try {
      for (const name of disk.list(dir)) if (TEMPORARY_NAME.test(name)) disk.unlink(join(dir, name))
      const place = placeOf(disk, dir, options)
      const last = OpenSegment.last(place, tail)
      // A process that was killed may have left writes and names that are only in the page cache.
      last.syncNow()
      if (tail.isTorn) options.onRepaired?.(join(dir, tail.segment.name), tail.offset)
      disk.syncDirectoryNow(dir)
      makeDurableDirectory(disk, dir)
      const wal = new Wal(place, options.syncs, {
        metadata,
        state: hardState,
        lastIndex,
        segments: listSegments(disk, dir),
        tail: last,
        writer: new FrameWriter(tail.crc),
      })
      return { wal, metadata, hardState, entries }
    } catch (error) {
      throw diskFailure(`wal: cannot open ${join(dir, tail.segment.name)} for writing`, error)
    }
  }

  /**
   * Reads the log after a snapshot and changes nothing, for example to copy it.
   *
   * @param snapshot see `open`
   * @throws WalError like `open`
   */
  static read(disk: Disk, dir: string, snapshot: SnapshotPoint): Omit<OpenedWal, 'wal'> {
    const { metadata, hardState, entries } = replay(disk, dir, snapshot)
    return { metadata, hardState, entries }
  }

  /**
   * Reads a damaged log up to the first damage, and changes nothing.
   *
   * @param snapshot a point that the log holds, whether `snapshotsIn` can confirm it or not
   * @param onDamage is told what is wrong, and where
   * @throws WalError if not even the beginning can be used
   */
  static salvage(
    disk: Disk,
    dir: string,
    snapshot: SnapshotPoint,
    onDamage: (damage: WalError) => void,
  ): Omit<OpenedWal, 'wal'> {
    const { metadata, hardState, entries } = replaySoundPart(disk, dir, snapshot, onDamage)
    return { metadata, hardState, entries }
  }

  /**
   * Returns the committed points at which, by the log, a snapshot was taken or received, oldest first. A `.snap` file counts
   * only if its point is among them. The first point is {0, 0}, unless its segment has been purged.
   *
   * @param since earlier points may be left out, which saves time
   * @throws WalError like `open`
   */
  static snapshotsIn(disk: Disk, dir: string, since = 0): SnapshotPoint[] {
    return validSnapshots(disk, dir, since)
  }

  /** Index of the last entry or snapshot that was appended. */
  get appendedIndex(): number {
    return this.#appendedIndex
  }

  /** Index up to which entries are durable. */
  get durableIndex(): number {
    return this.#durableIndex
  }

  /** Index of the first entry that belongs into the newest segment; 0 for the very first one. */
  get segmentIndex(): number {
    return this.#tail.name.index
  }

  /** Number of bytes written since the log was opened. */
  get bytesWritten(): number {
    return this.#bytesWritten
  }

  /**
   * Writes to the end of the log: first the snapshot point, then the entries, then the hard state. They go to the page cache
   * in one write, and are not durable before `sync`.
   *
   * The log never claims more than it has: it writes a commit index only when the entries up to it are durable. Until then it
   * writes a lower one, and the given one follows with a later write, at the latest before `sync` resolves.
   *
   * If the snapshot is ahead of the log, it came from the leader, and this call blocks until its point is durable. The `.snap`
   * file of any snapshot point must be durable before the call.
   *
   * @param hardState undefined if it has not changed
   * @param entries without gaps; they replace the log's own from the first one's index on
   * @throws WalError `failed` when the disk refuses now or has refused before, `misuse` when there is a gap before the entries
   */
  append(hardState: HardState | undefined, entries: readonly Entry[], snapshot?: SnapshotRecord): void {
    if (this.#failure !== undefined) throw this.#failure
    if (this.#isClosed) throw new WalError('misuse', 'wal: the log is closed')
    checkAppend(this.#appendedIndex, entries, snapshot)
    this.#writer.clear()
    if (hardState !== undefined) this.#state = hardState
    if (snapshot !== undefined) this.#encodeSnapshot(snapshot)
    if (entries.length > 0) this.#encodeEntries(entries)
    this.#appendState()
  }

  /**
   * Resolves when everything appended before the call is durable. Only one fdatasync runs at a time, and all calls that come
   * meanwhile share the next one.
   *
   * @returns a promise that rejects with a WalError `failed` when the disk refuses; the member must stop then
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

  /** Lets `purge` delete the segments that end before entry `index`, because nobody will read them again. */
  releaseTo(index: number): void {
    this.#releasedIndex = Math.max(this.#releasedIndex, index)
  }

  /**
   * Deletes released segments, oldest first, while there are more than `keep` segments.
   *
   * @returns the names of the deleted segments; rejects with a WalError `failed` when the disk refuses; the member must stop
   * then
   */
  async purge({ keep }: { readonly keep: number }): Promise<string[]> {
    const { disk, dir } = this.#place
    const purged: string[] = []
    for (;;) {
      const [oldest, next] = this.#segments
      if (oldest === undefined || next === undefined) return purged
      if (this.#segments.length <= keep || next.index > this.#releasedIndex) return purged
      if (this.#full.some(({ name }) => name === oldest)) return purged
      try {
        this.#place.lock?.releaseBefore(next.sequence)
        disk.unlink(join(dir, oldest.name))
        this.#segments.shift()
        purged.push(oldest.name)
        await disk.syncDirectory(dir)
      } catch (error) {
        throw this.#fail(`cannot purge ${oldest.name}`, error)
      }
    }
  }

  /** Makes everything that was appended durable, unless the log has failed, and closes the files. */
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
      for (const segment of this.#full) segment.close()
      this.#tail.close()
    }
  }

  #fail(what: string, cause: unknown): WalError {
    this.#failure ??= diskFailure(`wal: ${what}`, cause)
    return this.#failure
  }

  #encodeSnapshot(snapshot: SnapshotRecord): void {
    this.#writer.snapshot(snapshot)
    this.#snapshotIndex = Math.max(this.#snapshotIndex, snapshot.index)
    if (snapshot.index <= this.#appendedIndex) return
    // A reader must not find the entries after it, or its commit index, without the snapshot point itself.
    this.#appendedIndex = snapshot.index
    this.#flush()
    this.#syncNow()
    this.#encodeState()
  }

  #encodeEntries(entries: readonly Entry[]): void {
    const before = entries[0]!.index - 1
    // The new entries are not durable yet, even if those that they replace were.
    this.#durableIndex = Math.min(this.#durableIndex, before)
    this.#syncingIndex = Math.min(this.#syncingIndex, before)
    const writer = this.#writer
    for (let i = 0; i < entries.length; i++) {
      writer.entry(entries[i]!)
      if (writer.length > WRITE_BYTES_MAX) this.#flush()
    }
    this.#appendedIndex = before + entries.length
  }

  /** Returns the highest commit index that the log may write now. */
  #commitToWrite(): number {
    const commit = this.#state === undefined ? 0 : Math.min(this.#state.commit, this.#durableIndex)
    return Math.max(commit, this.#writtenState.commit)
  }

  #encodeState(): void {
    if (this.#state === undefined) return
    const { term, vote } = this.#state
    const commit = this.#commitToWrite()
    const written = this.#writtenState
    if (term === written.term && vote === written.vote && commit === written.commit) return
    this.#writer.state(term, vote, commit)
    this.#writtenState = { term, vote, commit }
  }

  /** Writes everything encoded so far, and the hard state if it has changed. */
  #appendState(): void {
    this.#encodeState()
    this.#flush()
    if (this.#tail.isFull) this.#cut()
  }

  /** Writes everything encoded so far. */
  #flush(): void {
    const { encoded } = this.#writer
    if (encoded.length === 0) return
    try {
      this.#tail.write(encoded)
    } catch (error) {
      throw this.#fail('cannot write', error)
    }
    this.#bytesWritten += encoded.length
    this.#appends++
    this.#writer.clear()
  }

  /** Ends the segment and begins the next one, under a temporary name. */
  #cut(): void {
    const next = segmentName(this.#tail.name.sequence + 1, this.#appendedIndex + 1)
    try {
      this.#tail.end()
      const tail = OpenSegment.next(this.#place, next)
      this.#full.push(this.#tail)
      this.#tail = tail
    } catch (error) {
      throw this.#fail(`cannot begin segment ${next.name}`, error)
    }
    this.#segments.push(next)
    const { term, vote, commit } = this.#writtenState
    this.#writer.clear()
    this.#writer.crcRecord()
    this.#writer.metadata(this.#metadata)
    if (term !== 0 || vote !== 0n || commit !== 0) this.#writer.state(term, vote, commit)
    this.#flush()
  }

  #startRound(): Promise<void> {
    this.#round = this.#syncRound()
    return this.#round
  }

  async #syncRound(): Promise<void> {
    try {
      await this.#syncOnce()
      // Now that the entries are durable, the commit index can follow. If a snapshot needs it, it must become durable as well.
      if (this.#commitToWrite() > this.#writtenState.commit) {
        const isNeeded = this.#snapshotIndex > this.#writtenState.commit
        this.#appendState()
        if (isNeeded) await this.#syncOnce()
      }
      this.#round = undefined
    } catch (error) {
      throw this.#fail('cannot sync', error)
    }
  }

  async #syncOnce(): Promise<void> {
    this.#syncingAppends = this.#appends
    this.#syncingIndex = this.#appendedIndex
    const tail = this.#tail
    while (this.#full.length > 0 && this.#full[0] !== tail) {
      const oldest = this.#full[0]!
      await this.#datasync(oldest)
      await oldest.makeNameDurable()
      this.#closeFull(oldest)
    }
    if (!tail.isClosed) await this.#datasync(tail)
    await tail.makeNameDurable()
    this.#synced()
  }

  /** Does the same as `#syncOnce`, but blocks. If a sync is running, it will find its work done. */
  #syncNow(): void {
    try {
      for (const segment of [...this.#full, this.#tail]) {
        segment.syncNow()
        if (segment !== this.#tail) this.#closeFull(segment)
      }
    } catch (error) {
      throw this.#fail('cannot sync', error)
    }
    this.#syncingAppends = this.#appends
    this.#syncingIndex = this.#appendedIndex
    this.#synced()
  }

  async #datasync(segment: OpenSegment): Promise<void> {
    if (this.#syncs === undefined) return segment.datasync()
    const startMs = this.#syncs.clock.monotonicMs()
    await segment.datasync()
    this.#syncs.observe(this.#syncs.clock.monotonicMs() - startMs)
  }

  #closeFull(segment: OpenSegment): void {
    if (segment.isClosed) return
    segment.close()
    this.#full.splice(this.#full.indexOf(segment), 1)
  }

  #synced(): void {
    this.#syncedAppends = Math.max(this.#syncedAppends, this.#syncingAppends)
    this.#durableIndex = Math.max(this.#durableIndex, this.#syncingIndex)
  }
}

function placeOf(disk: Disk, dir: string, { segmentBytes = SEGMENT_BYTES, lock }: WalOptions): SegmentPlace {
  return { disk, dir, bytesMax: segmentBytes, lock }
}
