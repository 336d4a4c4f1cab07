import { broken } from '../invariant.ts'
import { type Entry, EntryType } from '../messages.ts'
import { entrySize } from './entry-size.ts'
import { PackedEntries } from './packed-entries.ts'
import { TermRuns } from './term-runs.ts'

/** Identifies an entry, and with it the whole log up to there (dissertation, section 3.5). */
export interface LogPosition {
  readonly index: number
  readonly term: number
}

/** The driver reads the log, and calls `pack` and `compact`. Only Raft may call the other methods that change it. */
export type DriverLog = Omit<
  RaftLog,
  'append' | 'merge' | 'reset' | 'submit' | 'markDurable' | 'commit' | 'takeBatch' | 'markApplied'
>

/**
 * A member's log in memory: one sequence of entries, whether or not they are on disk yet, and four cursors into it.
 *
 *     base <= applied <= durable <= submitted <= lastIndex
 *             applied <= committed            <= lastIndex
 *
 * The one exception: while a received snapshot is being installed, `applied` is still before the base.
 */
export class RaftLog {
  /** The entries after the base. A number is a position in `#packed`. */
  #slots: (Entry | number)[] = []
  readonly #packed = new PackedEntries()
  #terms: TermRuns
  /** The indexes of the membership changes after the base. */
  #changes: number[] = []
  #base: number
  #applied: number
  #committed: number
  #durable: number
  #submitted: number
  #isApplying = false

  /**
   * @param base the last entry of the latest snapshot; index 0 and term 0 without one
   * @param entries the stored entries after it
   */
  constructor(base: LogPosition = { index: 0, term: 0 }, entries: readonly Entry[] = []) {
    this.#terms = new TermRuns(base.index, base.term)
    this.#base = this.#applied = this.#committed = base.index
    this.append(entries)
    this.#durable = this.#submitted = this.lastIndex
  }

  /** The last entry that a snapshot or a compaction has replaced. */
  get base(): LogPosition {
    return { index: this.#base, term: this.#terms.at(this.#base) }
  }

  get last(): LogPosition {
    return { index: this.lastIndex, term: this.#terms.at(this.lastIndex) }
  }

  get firstIndex(): number {
    return this.#base + 1
  }

  get lastIndex(): number {
    return this.#base + this.#slots.length
  }

  /** The state machine contains the entries up to here. */
  get applied(): number {
    return this.#applied
  }

  /** No leader will ever replace the entries up to here. */
  get committed(): number {
    return this.#committed
  }

  /** The entries up to here are on this member's disk, or in a snapshot that is being installed. */
  get durable(): number {
    return this.#durable
  }

  /** The entries up to here have been given to the driver to write. */
  get submitted(): number {
    return this.#submitted
  }

  /** Whether a received snapshot has replaced the log, but not yet the state machine. */
  get isInstalling(): boolean {
    return this.#applied < this.#base
  }

  /** Whether the driver has a batch that it has not yet reported as applied. */
  get isApplying(): boolean {
    return this.#isApplying
  }

  /** An entry must also be on this member's own disk, so that the state machine is never ahead of the log after a crash. */
  get hasBatch(): boolean {
    return this.#applied < Math.min(this.#committed, this.#durable) && !this.#isApplying && !this.isInstalling
  }

  /** The indexes of the membership changes in the log, in ascending order. */
  get changes(): readonly number[] {
    return this.#changes
  }

  /** Undefined before the base, and after the last entry. */
  termAt(index: number): number | undefined {
    return index < this.#base || index > this.lastIndex ? undefined : this.#terms.at(index)
  }

  has(index: number, term: number): boolean {
    return this.termAt(index) === term
  }

  /**
   * Returns the highest index up to `index` at which this log might match one whose terms do not exceed `term` up to
   * there. That lets a leader skip whole terms when it searches a follower's log.
   */
  lastPossibleMatch(index: number, term: number): number {
    if (index < this.#base || index > this.lastIndex) return index
    return Math.max(0, this.#base - 1, this.#terms.lastWithin(index, term) ?? 0)
  }

  /** Returns the entries from `first` through `last`: as many as fit into `bytesMax` when encoded, but at least one. */
  read(first: number, last: number, bytesMax = Infinity): Entry[] {
    if (first <= this.#base || last > this.lastIndex)
      broken(`entries ${first} to ${last} are not in a log of ${this.firstIndex} to ${this.lastIndex}`)
    const entries: Entry[] = []
    for (let index = first, bytes = 0; index <= last; index++) {
      const slot = this.#slots[index - this.#base - 1]!
      const entry = typeof slot === 'number' ? this.#packed.entryAt(slot, index) : slot
      if (bytesMax !== Infinity && (bytes += entrySize(entry)) > bytesMax && index > first) break
      entries.push(entry)
    }
    return entries
  }

  /** Stores an applied entry as bytes. Entries are packed in order, each once. @returns the length of its data */
  pack(index: number): number {
    const at = index - this.#base - 1
    const entry = this.#slots[at]
    if (typeof entry !== 'object' || index > this.#applied) broken(`entry ${index} cannot be packed`)
    this.#slots[at] = this.#packed.add(entry) ?? entry
    return entry.data?.length ?? 0
  }

  /** Drops the entries through `index`, which must be applied. A follower that needs them will get a snapshot. */
  compact(index: number): void {
    if (index <= this.#base) return
    if (index > this.#applied) broken(`entry ${index} cannot be compacted, because it is not applied`)
    this.#slots.splice(0, index - this.#base)
    this.#packed.dropBefore(this.#slots.find((slot) => typeof slot === 'number'))
    this.#terms.dropBefore(index)
    this.#changes = this.#changes.filter((change) => change > index)
    this.#base = index
  }

  /** Adds entries after the last one. */
  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      const { index } = entry
      if (index !== this.lastIndex + 1) broken(`entry ${index} does not follow entry ${this.lastIndex}`)
      this.#slots.push(entry)
      this.#terms.extend(index, entry.term)
      if (entry.type !== EntryType.EntryNormal) this.#changes.push(index)
    }
  }

  /** Adds the leader's entries. Where the log first differs from them, they replace the whole rest of it. */
  merge(entries: readonly Entry[]): void {
    let known = 0
    while (known < entries.length && this.has(entries[known]!.index, entries[known]!.term)) known++
    if (known === entries.length) return
    const { index } = entries[known]!
    if (index <= this.lastIndex) this.#truncate(index - 1)
    this.append(known === 0 ? entries : entries.slice(known))
  }

  #truncate(lastKept: number): void {
    if (lastKept < this.#committed) broken(`committed entry ${lastKept + 1} would be replaced`)
    this.#slots.length = lastKept - this.#base
    this.#terms.dropFrom(lastKept + 1)
    this.#changes = this.#changes.filter((change) => change <= lastKept)
    this.#submitted = Math.min(this.#submitted, lastKept)
    this.#durable = Math.min(this.#durable, lastKept)
  }

  /** Replaces the whole log by a snapshot that ends with the given entry. */
  reset({ index, term }: LogPosition): void {
    if (index <= this.#committed) broken(`a snapshot at ${index} would replace later committed entries`)
    this.#slots = []
    this.#packed.dropBefore()
    this.#terms = new TermRuns(index, term)
    this.#changes = []
    this.#base = this.#committed = this.#durable = this.#submitted = index
  }

  /** Returns the entries that have yet to be written, and counts them as submitted. */
  submit(): Entry[] {
    const entries = this.read(this.#submitted + 1, this.lastIndex)
    this.#submitted = this.lastIndex
    return entries
  }

  markDurable(index: number): void {
    if (index > this.#submitted) broken(`entry ${index} is reported durable, but was never written`)
    this.#durable = Math.max(this.#durable, index)
  }

  /** @returns whether the commit index has advanced */
  commit(index: number): boolean {
    if (index <= this.#committed) return false
    if (index > this.lastIndex) broken(`entry ${index} is committed, but the log ends at ${this.lastIndex}`)
    this.#committed = index
    return true
  }

  /** Returns the next entries to apply, if there are any and the previous batch is done. */
  takeBatch(bytesMax: number): Entry[] {
    if (!this.hasBatch) return []
    this.#isApplying = true
    return this.read(this.#applied + 1, Math.min(this.#committed, this.#durable), bytesMax)
  }

  markApplied(index: number): void {
    if (index > this.#committed) broken(`entry ${index} is reported applied, but is not committed`)
    this.#applied = Math.max(this.#applied, index)
    this.#isApplying = false
  }
}
