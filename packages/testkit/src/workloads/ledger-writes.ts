import type { KvCall } from '../model/kv-types.ts'
import type { SeededRandom } from '../base/seeded-random.ts'
import type { LedgerWrite } from '../checkers/write-ledger.ts'

/** The writes of one client for a `WriteLedger`: single puts, and pairs of puts that also delete one half of the pair before. */
export class LedgerWrites {
  readonly #name: string
  readonly #random: SeededRandom
  #written = 0
  #newestPair: string | undefined

  /** @param name must be unique among the writers of a store */
  constructor(name: string, random: SeededRandom) {
    this.#name = name
    this.#random = random
  }

  next(): LedgerWrite {
    const value = `${this.#name}:${this.#written++}`
    if (this.#random.chance(0.5)) return { value, puts: [`${value}/single`], deletes: [] }
    const deletes = this.#newestPair === undefined ? [] : [this.#newestPair]
    this.#newestPair = `${value}/left`
    return { value, puts: [`${value}/left`, `${value}/right`], deletes }
  }

  /** Reports that the last write got no response. Its outcome is unknown, so the next write does not depend on it. */
  unanswered(): void {
    this.#newestPair = undefined
  }
}

/** The request that performs a write. */
export function ledgerCall({ puts, deletes, value }: LedgerWrite): KvCall {
  const [only] = puts
  if (puts.length === 1 && deletes.length === 0 && only !== undefined) {
    return { kind: 'put', key: only, value }
  }
  const operations = [
    ...puts.map((key) => ({ kind: 'put', key, value }) as const),
    ...deletes.map((key) => ({ kind: 'deleteRange', key }) as const),
  ]
  return { kind: 'txn', compare: [], success: operations, failure: [] }
}
