import { pagesOf } from '@etcd-ts/client/key-tools'
import { signal } from '@preact/signals'
import { textOf } from '@etcd-ts/api'
import { type Keys, prefix } from '@etcd-ts/client/web'
import { endOf } from '../../access/key-order.ts'
import { type RangeSet, within } from '../../access/access.ts'
import { PAGE_BYTES, target } from '../target.ts'
import type { Row } from '../tree/key-tree.ts'
import { type Criteria, matcherOf, needsValues } from './criteria.ts'
import { mayBeStale } from '../staleness.ts'

/** The search pauses after this many matches, until the user scrolls to the end. */
const PAGE_FOUND = 100

/** `waits`: paused until the end of the results becomes visible. */
export type SearchState = 'runs' | 'waits' | 'stopped' | 'done'

export class KeySearch {
  /** The matches, as rows of a flat tree. */
  readonly rows = signal<readonly Row[]>([])
  readonly state = signal<SearchState>('waits')
  readonly scanned = signal(0)
  readonly #start: string
  readonly #criteria: Criteria
  readonly #ranges: RangeSet
  /** The range that has not been scanned yet. */
  #left: Keys
  #found: readonly Row[] = []
  #over = new AbortController()

  constructor(start: string, criteria: Criteria, ranges: RangeSet) {
    this.#start = start
    this.#criteria = criteria
    this.#ranges = ranges
    this.#left = prefix(start)
    this.#enter('waits')
  }

  /** Scans until it has another page of matches or is stopped. @throws EtcdError */
  async readMore(): Promise<void> {
    if (this.state.peek() === 'runs' || this.state.peek() === 'done') return
    const over = (this.#over = new AbortController())
    this.#enter('runs')
    try {
      const isAll = await this.#scan(over.signal)
      if (!over.signal.aborted) this.#enter(isAll ? 'done' : 'waits')
    } catch (error) {
      if (over.signal.aborted) return
      this.#enter('stopped')
      throw error
    }
  }

  /** Pauses the search. `readMore` resumes it at the same key. */
  stop(): void {
    this.#over.abort()
    this.#enter('stopped')
  }

  /** @returns whether the scan reached the end of the range */
  async #scan(over: AbortSignal): Promise<boolean> {
    const wanted = this.#found.length + PAGE_FOUND
    const matches = matcherOf(this.#criteria)
    for (const part of within(this.#ranges, this.#left)) {
      for await (const pairs of pagesOf(target, part, {
        pageBytes: PAGE_BYTES,
        serializable: mayBeStale.peek(),
        keysOnly: !needsValues(this.#criteria),
      })) {
        if (over.aborted) return false
        const last = pairs.at(-1)
        if (last !== undefined) this.#left = { from: endOf(last.key), to: this.#left.to }
        this.scanned.value += pairs.length
        const found = pairs.filter(matches).map(({ key }) => this.#rowOf(textOf(key)))
        if (found.length === 0) continue
        this.#found = [...this.#found, ...found]
        if (this.#found.length >= wanted) return false
        this.#enter('runs')
      }
    }
    return true
  }

  #rowOf(path: string): Row {
    const prefixLength = this.#start.endsWith('/') ? this.#start.length : 0
    return { kind: 'key', path, prefixLength, level: 1, isOpen: false, count: undefined }
  }

  #enter(state: SearchState): void {
    this.state.value = state
    const isGoingOn = state === 'runs' || state === 'waits'
    const rest: Row = { ...this.#rowOf(this.#start), kind: 'more' }
    this.rows.value = isGoingOn ? [...this.#found, rest] : this.#found
  }
}
