import { isDeepStrictEqual } from 'node:util'
import { HistoryError } from './history-error.ts'
import { show } from '../base/show.ts'
import {
  type WatchAnswer,
  type WatchEvent,
  type WatchHistory,
  type WatchLife,
  isProgress,
  wants,
} from './watch-history.ts'
import type { WatchTruth } from './watch-truth.ts'

/** A requested compaction, acknowledged or not. */
export interface AskedCompaction {
  readonly revision: number
  readonly calledMs: number
}

export interface WatchCheckOptions {
  readonly compactions?: readonly AskedCompaction[]
  /** Open watchers must have received all events up to this revision. By default, they may lag. */
  readonly untilRevision?: number
  /**
   * Whether to tolerate the bugs of etcd 3.4.23, against which the tests are validated. It loses the deletes at the
   * compaction revision, omits `prev_kv` once a watcher's cancellation has been requested, and sends progress
   * notifications to watchers of a future revision.
   */
  readonly isEtcd34?: boolean
}

export interface WatchReport {
  readonly watches: number
  readonly lives: number
  readonly events: number
  readonly progress: number
  /** The number of watchers that a compaction cancelled. */
  readonly compacted: number
}

/**
 * Checks the watch guarantees. A watcher receives only matching events (filter), in order, once each, and in whole
 * revisions (atomic). It misses none (reliable) from its start revision on (resumable), unless they were compacted.
 * Events carry the correct current and previous key-value pairs (prev_kv, create). No event arrives at or below the
 * revision of a progress notification (bookmarkable), or after cancellation (cancel). All watchers are compared with
 * the same history, so they also agree with each other.
 *
 * @throws HistoryError that names the watch and the violated guarantee
 */
export function checkWatches(
  histories: Iterable<WatchHistory>,
  truth: WatchTruth,
  options: WatchCheckOptions = {},
): WatchReport {
  const report = { watches: 0, lives: 0, events: 0, progress: 0, compacted: 0 }
  for (const { name, lives } of histories) {
    report.watches += 1
    let previous: LifeChecker | undefined
    for (const [i, life] of lives.entries()) {
      const checker = new LifeChecker(`${name}, watcher ${i}`, life, truth, options)
      if (previous !== undefined) checker.checkSuccession(previous)
      checker.check()
      previous = checker
      report.lives += 1
      report.events += checker.events
      report.progress += checker.progress
      if (checker.compactRevision > 0) report.compacted += 1
    }
  }
  return report
}

class LifeChecker {
  events = 0
  progress = 0
  /** The revision of the compaction that cancelled the watcher, or 0. */
  compactRevision = 0
  readonly #name: string
  readonly #life: WatchLife
  readonly #truth: WatchTruth
  readonly #options: WatchCheckOptions
  /** The first revision that the watcher must receive; 0 until it is known. */
  #start = 0
  /** The lowest index in the true history that the next event may have. */
  #place = 0
  /** The last revision that has been delivered completely. */
  #told = 0
  #bookmark = 0
  #isEnded = false
  /** The events so far of a fragmented response. */
  #parts: WatchEvent[] = []

  constructor(name: string, life: WatchLife, truth: WatchTruth, options: WatchCheckOptions) {
    this.#name = name
    this.#life = life
    this.#truth = truth
    this.#options = options
  }

  check(): void {
    const [first, ...rest] = this.#life.answers
    if (first === undefined) return
    if (!first.created) this.#fail('create', `began with ${show(first)}`)
    if (first.events.length > 0) this.#fail('create', `its creation has events: ${show(first)}`)
    if (first.canceled) {
      this.#isEnded = true
    } else {
      const { startRevision = 0 } = this.#life.ask
      this.#start = startRevision > 0 ? startRevision : first.revision + 1
      this.#told = this.#start - 1
      this.#place = this.#truth.placeFrom(this.#start)
    }
    for (const answer of rest) this.#take(answer)
    const { untilRevision } = this.#options
    if (this.#life.isOpen && !this.#isEnded && untilRevision !== undefined) {
      this.#checkNothingMissing(this.#truth.placeFrom(untilRevision + 1), 'reliable', 'at the end')
    }
  }

  /** A resumed watcher must start where its predecessor stopped, or at the compaction revision. */
  checkSuccession(previous: LifeChecker): void {
    const { startRevision = 0 } = this.#life.ask
    const expected = previous.compactRevision > 0 ? previous.compactRevision : previous.#next
    if (startRevision !== expected) {
      this.#fail('resumable', `resumed at ${startRevision} instead of ${expected}`)
    }
  }

  /** The revision at which the client would resume. */
  get #next(): number {
    return this.#start === 0 ? (this.#life.ask.startRevision ?? 0) : this.#told + 1
  }

  #take(answer: WatchAnswer): void {
    if (answer.created) this.#fail('create', 'was created twice')
    if (this.#isEnded) {
      // After a compaction has cancelled a watcher, its id is free once the client has cancelled it too.
      const isConfirmation =
        answer.canceled && this.compactRevision > 0 && this.#life.cancelAskedMs !== undefined
      if (isConfirmation && answer.events.length === 0 && answer.compactRevision === 0) return
      this.#fail('cancel', `was told after its end: ${show(answer)}`)
    }
    if (answer.canceled) this.#takeCancel(answer)
    else if (isProgress(answer)) this.#takeProgress(answer)
    else this.#takeEvents(answer)
  }

  #takeCancel(answer: WatchAnswer): void {
    this.#isEnded = true
    if (answer.events.length > 0) this.#fail('cancel', `its end has events: ${show(answer)}`)
    const { compactRevision } = answer
    if (compactRevision === 0) {
      if (this.#life.cancelAskedMs === undefined) this.#fail('cancel', `nobody ended it: ${show(answer)}`)
      return
    }
    this.compactRevision = compactRevision
    const isAsked = (this.#options.compactions ?? []).some(
      ({ revision, calledMs }) => revision === compactRevision && calledMs <= answer.receivedMs,
    )
    if (!isAsked) this.#fail('cancel', `nobody has compacted at ${compactRevision}`)
    if (this.#next >= compactRevision) {
      this.#fail('cancel', `ended by a compaction at ${compactRevision}, and goes on at ${this.#next}`)
    }
  }

  #takeProgress({ revision }: WatchAnswer): void {
    if (this.#parts.length > 0) this.#fail('atomic', `progress to ${revision} in the middle of an answer`)
    if (revision < this.#bookmark) {
      this.#fail('bookmarkable', `progress from ${this.#bookmark} back to ${revision}`)
    }
    if (revision < this.#start - 1) {
      if (this.#options.isEtcd34) return
      this.#fail('bookmarkable', `progress to ${revision}, and it begins at ${this.#start}`)
    }
    if (revision < this.#told) {
      this.#fail('bookmarkable', `progress to ${revision} behind an event of revision ${this.#told}`)
    }
    const place = this.#truth.placeFrom(revision + 1)
    this.#checkNothingMissing(place, 'bookmarkable', `at the progress to ${revision}`)
    this.#place = Math.max(this.#place, place)
    this.#bookmark = revision
    this.#told = revision
    this.progress += 1
  }

  #takeEvents(answer: WatchAnswer): void {
    const { events, revision } = answer
    if (answer.fragment && this.#life.ask.fragment !== true) {
      this.#fail('atomic', 'an answer in parts that nobody wanted')
    }
    for (const event of events) {
      if (event.kv.modRevision > revision) {
        this.#fail('bookmarkable', `header of revision ${revision} with ${show(event)}`)
      }
      this.#takeEvent(event, answer)
    }
    this.#parts.push(...events)
    if (answer.fragment) return
    const first = this.#parts[0]?.kv.modRevision ?? 0
    if (first <= this.#told) this.#fail('atomic', `revision ${first} in two answers`)
    this.#told = this.#parts.at(-1)?.kv.modRevision ?? 0
    this.#parts = []
  }

  #takeEvent(event: WatchEvent, answer: WatchAnswer): void {
    this.events += 1
    const { modRevision } = event.kv
    if (!wants(this.#life.ask, event)) this.#fail('filter', `was told ${show(event)}`)
    const place = this.#truth.placeOf(event, this.#place)
    const expected = place === undefined ? undefined : this.#truth.events[place]
    if (place === undefined || expected === undefined) this.#fail('filter', `nobody made ${show(event)}`)
    if (modRevision < this.#start) {
      this.#fail('resumable', `begins at ${this.#start}, and was told ${show(event)}`)
    }
    if (modRevision <= this.#bookmark) {
      this.#fail('bookmarkable', `${show(event)} came after the progress to ${this.#bookmark}`)
    }
    // This must be a duplicate: skipping the event earlier would have failed the check for missing events.
    if (place < this.#place) this.#fail('unique', `was told again ${show(event)}`)
    const isFirst = this.events === 1
    this.#checkNothingMissing(place, isFirst ? 'resumable' : 'reliable', `before ${show(event)}`)
    this.#place = place + 1
    this.#checkContent(event, expected, answer)
  }

  #checkContent(event: WatchEvent, expected: WatchEvent, { receivedMs }: WatchAnswer): void {
    const { prevKv, ...told } = event
    const { prevKv: before, ...happened } = expected
    const isCreate = ({ kv }: Pick<WatchEvent, 'kv'>): boolean => kv.createRevision === kv.modRevision
    if (isCreate(told) !== isCreate(happened)) {
      this.#fail('create', `${show(event)} instead of ${show(expected)}`)
    }
    if (!isDeepStrictEqual(told, happened)) {
      this.#fail('content', `${show(event)} instead of ${show(expected)}`)
    }
    if (prevKv === undefined) {
      if (this.#life.ask.prevKv !== true || before === undefined) return
      const { modRevision } = event.kv
      if (this.#options.isEtcd34 && receivedMs > (this.#life.cancelAskedMs ?? Infinity)) return
      const isCompacted = (this.#options.compactions ?? []).some(
        ({ revision, calledMs }) => revision >= modRevision && calledMs <= receivedMs,
      )
      if (!isCompacted) this.#fail('prev_kv', `${show(event)} lacks ${show(before)}`)
    } else if (this.#life.ask.prevKv !== true) {
      this.#fail('prev_kv', `${show(event)} has a pair that nobody asked for`)
    } else if (!isDeepStrictEqual(prevKv, before)) {
      this.#fail('prev_kv', `${show(event)} instead of ${show(before ?? null)}`)
    }
  }

  /** Checks that every matching event before `place` has been delivered. */
  #checkNothingMissing(place: number, promise: string, where: string): void {
    for (let at = this.#place; at < place; at++) {
      const event = this.#truth.events[at]
      if (event === undefined) break
      if (!wants(this.#life.ask, event) || this.#isExempt(event)) continue
      const isLate = this.#life.answers.some(({ events }) =>
        events.some((other) => this.#truth.placeOf(other) === at),
      )
      this.#fail(isLate ? 'ordered' : promise, `${show(event)} is missing ${where}`)
    }
  }

  #isExempt({ kind, kv }: WatchEvent): boolean {
    const { isEtcd34, compactions = [] } = this.#options
    return (
      isEtcd34 === true &&
      kind === 'delete' &&
      compactions.some(({ revision }) => revision === kv.modRevision)
    )
  }

  #fail(promise: string, fault: string): never {
    throw new HistoryError(`${this.#name}: ${promise}: ${fault} (${show(this.#life.ask)})`)
  }
}
