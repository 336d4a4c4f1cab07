/** Keeps the disk busy with what a scan reads next. The pages of an aged file are scattered, so it would wait for one at a time. */
import { DiskReadDetector } from '@etcd-ts/platform'
import type { KnownChecksum } from '../backend.ts'
import type { Leaves } from './leaves.ts'
import {
  Flag,
  HEADER_BYTES,
  NODE_HEADER_BYTES,
  OFFSETS_END_AT,
  type PageFile,
  type PagedTable,
  nodeAt,
  uint16,
} from './pages.ts'
import { READS_AT_ONCE, ReadPlan, type Span, fitsIntoCache, follows } from './read-plan.ts'

/** A scan checks for reads from the disk once in this many leaves or values. The interval grows while there are none. */
const CHECK_INTERVAL = 4
const CHECK_INTERVAL_MAX = 64
/** A file may be cached in part, so a scan keeps reading ahead for this many checks that find no read from the disk. */
const QUIET_CHECKS_MAX = 8
/** Whole blocks pay only if the scan needs at least this share of the file. */
const NEEDED_SHARE_MIN = 0.6
const PLANNED_MAX = 16_384

/** These belong to the thread, because each commit gives a scan a new cursor. */
const detector = new DiskReadDetector()
let quietChecks = 0

function isReadingFromDisk(): boolean {
  quietChecks = detector.poll() ? 0 : quietChecks + 1
  return quietChecks < QUIET_CHECKS_MAX
}

const checkInterval = (): number => Math.min(CHECK_INTERVAL + quietChecks, CHECK_INTERVAL_MAX)

const keyEndOf = (memory: Uint8Array, node: number): number =>
  node + NODE_HEADER_BYTES + uint16(memory, node + 6)

const isExpected = (known: KnownChecksum | undefined, memory: Uint8Array, node: number): boolean =>
  known?.expects?.(memory.subarray(node + NODE_HEADER_BYTES, keyEndOf(memory, node))) === true

/** Reads ahead of one cursor. When the cursor reaches the first of the reads that were started last, the next ones start. */
export class ReadAhead {
  /** How much of its table the cursor reads. Lookups may end at any row, and their caller prefetches what it needs. */
  extent: 'all' | 'range' | 'lookups' = 'all'
  readonly #pages: PageFile
  readonly #table: PagedTable
  readonly #leaves: Leaves
  #planned: Set<number> | undefined
  /** How many leaves and values the cursor reads before there is more to do. */
  #leavesLeft = CHECK_INTERVAL
  #valuesLeft = CHECK_INTERVAL

  constructor(pages: PageFile, table: PagedTable, leaves: Leaves) {
    this.#pages = pages
    this.#table = table
    this.#leaves = leaves
  }

  /** Called before the current leaf is read. */
  beforeLeaf(): void {
    if (--this.#leavesLeft > 0) return
    this.#leavesLeft = this.#isDue() ? this.#start(this.#spansOf(this.#leaves.ahead())) : checkInterval()
  }

  /** Called before the long value in `row` of the leaf at `leafAt` is read. @param known that of the scan */
  beforeValue(leafAt: number, row: number, known?: KnownChecksum): void {
    if (--this.#valuesLeft > 0) return
    this.#valuesLeft = this.#isDue() ? this.#start(this.#valuesFrom(leafAt, row, known)) : checkInterval()
  }

  #isDue(): boolean {
    return this.extent !== 'lookups' && this.#pages.readsAhead && isReadingFromDisk()
  }

  /** Starts the next few reads. @returns how many of `upcoming` precede them */
  #start(upcoming: Iterable<Span>): number {
    const { filePages, pageSize } = this.#pages
    if (this.#planned === undefined || this.#planned.size > PLANNED_MAX) this.#planned = new Set()
    const readsMost = this.extent === 'all' && this.#table.pages >= NEEDED_SHARE_MIN * filePages
    const plan = new ReadPlan(this.#planned, readsMost && fitsIntoCache(filePages * pageSize))
    let preceding = 0
    let jumps = false
    let before: Span | undefined
    for (const span of upcoming) {
      jumps ||= before !== undefined && !follows(before, span[0])
      before = span
      if (span[1] <= filePages * pageSize) plan.add(span)
      if (plan.reads.length === 0) preceding++
      else if (plan.reads.length >= READS_AT_ONCE) break
    }
    // Linux reads ahead of a sequential reader by itself, often much further, and advice would interrupt that.
    if (jumps) for (const span of plan.reads) this.#pages.readAhead(span)
    return preceding
  }

  #spansOf(leaves: readonly number[]): Span[] {
    const { pageSize } = this.#pages
    return leaves.map((page) => [page * pageSize, (page + 1) * pageSize])
  }

  /** Yields the long values from `row` on, and then those of the next leaves that have had time to arrive. */
  *#valuesFrom(leafAt: number, row: number, known: KnownChecksum | undefined): Generator<Span> {
    const pages = this.#pages
    const { memory, view, scratchAt, pageSize } = pages
    // The cursor is reading this value. If it was expected to be known, the guesses are wrong, as after a defragmentation.
    if (isExpected(known, memory, nodeAt(memory, leafAt, row))) known = undefined
    const leaves = this.#leaves.ahead().slice(1, 1 + 2 * READS_AT_ONCE)
    this.#start(this.#spansOf(leaves))
    yield* this.#valuesOf(leafAt, row, known)
    for (const leaf of leaves.slice(0, READS_AT_ONCE)) {
      // With no bytes needed, a bad sector is not reported before the cursor reaches it. Each attempt can take seconds.
      pages.readsAhead &&= pages.readTo(view, scratchAt, leaf, 0, pageSize) === pageSize
      if (pages.readsAhead) yield* this.#valuesOf(scratchAt, 0, known)
    }
  }

  /** The leaf need not be verified: a corrupt one only leads to useless reads. */
  *#valuesOf(leafAt: number, row: number, known: KnownChecksum | undefined): Generator<Span> {
    const { memory, pageSize } = this.#pages
    const uint32 = (at: number): number => uint16(memory, at) + uint16(memory, at + 2) * 2 ** 16
    for (; 2 * row < uint16(memory, leafAt + OFFSETS_END_AT); row++) {
      const node = nodeAt(memory, leafAt, row)
      if (uint16(memory, node + 4) !== Flag.long || isExpected(known, memory, node)) continue
      const start = uint32(keyEndOf(memory, node)) * pageSize
      yield [start, start + HEADER_BYTES + uint32(node)]
    }
  }
}
