import { signal } from '@preact/signals'
import { textOf } from '@etcd-ts/api'
import { type Keys, prefix } from '@etcd-ts/client/web'
import { endOf } from '../../rights/key-order.ts'
import { type Reach, within } from '../../rights/rights.ts'
import { keysInSteps } from '../steps/keys-in-steps.ts'
import type { Row } from '../tree/key-tree.ts'
import { type Criteria, matcherOf, needsValues } from './criteria.ts'

/** So many are found before the search waits until somebody gets there. */
const PAGE_FOUND = 100

/** `waits`: until somebody looks at the end of what has been found. */
export type SearchState = 'runs' | 'waits' | 'stopped' | 'done'

/** A search through all keys that begin with a text. */
export class KeySearch {
  /** What has been found, as lines of a tree without folders. */
  readonly rows = signal<readonly Row[]>([])
  readonly state = signal<SearchState>('waits')
  /** Keys that have been looked at. */
  readonly looked = signal(0)
  readonly #start: string
  readonly #criteria: Criteria
  readonly #reach: Reach
  /** What has not been looked at. */
  #left: Keys
  #found: readonly Row[] = []
  #over = new AbortController()

  /** @param start what the keys begin with */
  constructor(start: string, criteria: Criteria, reach: Reach) {
    this.#start = start
    this.#criteria = criteria
    this.#reach = reach
    this.#left = prefix(start)
    this.#enter('waits')
  }

  /** Looks on until there is another page of results, or somebody stops it. @throws EtcdError */
  async readMore(): Promise<void> {
    if (this.state.peek() === 'runs' || this.state.peek() === 'done') return
    const over = (this.#over = new AbortController())
    this.#enter('runs')
    try {
      const isAll = await this.#look(over.signal)
      if (!over.signal.aborted) this.#enter(isAll ? 'done' : 'waits')
    } catch (error) {
      if (over.signal.aborted) return
      this.#enter('stopped')
      throw error
    }
  }

  /** Ends the search where it is; `readMore` goes on from there. */
  stop(): void {
    this.#over.abort()
    this.#enter('stopped')
  }

  /** @returns whether all keys have been looked at */
  async #look(over: AbortSignal): Promise<boolean> {
    const wanted = this.#found.length + PAGE_FOUND
    const matches = matcherOf(this.#criteria)
    for (const part of within(this.#reach, this.#left)) {
      for await (const pairs of keysInSteps(part, { keysOnly: !needsValues(this.#criteria) })) {
        if (over.aborted) return false
        const last = pairs.at(-1)
        if (last !== undefined) this.#left = { from: endOf(last.key), to: this.#left.to }
        this.looked.value += pairs.length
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
    const said = this.#start.endsWith('/') ? this.#start.length : 0
    return { kind: 'key', path, said, level: 1, isOpen: false, count: undefined }
  }

  #enter(state: SearchState): void {
    this.state.value = state
    const isGoingOn = state === 'runs' || state === 'waits'
    const rest: Row = { ...this.#rowOf(this.#start), kind: 'more' }
    this.rows.value = isGoingOn ? [...this.#found, rest] : this.#found
  }
}
