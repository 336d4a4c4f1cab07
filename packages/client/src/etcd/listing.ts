import type { mvccpb } from '@etcd-ts/api'
import type { Limits } from './calls.ts'
import type { Entry } from './entry.ts'
import { EtcdError } from './errors.ts'
import { type InvalidValueError, type InvalidValueOptions, reportInvalid } from './invalid-value.ts'
import type { Keys } from './keys.ts'
import type { Scope } from './keyspace.ts'
import { entriesOf, type ListOptions, listRequest } from './requests.ts'

/** The first page is small because the size of the values is unknown. Later pages aim for `PAGE_BYTES`. */
const PAGE_ENTRIES_FIRST = 256
const PAGE_ENTRIES_MAX = 10_000
const PAGE_BYTES = 1024 * 1024

/** The options of `Store.list`. */
export interface ListingOptions extends ListOptions, Limits {
  /**
   * Skips each value that the codec rejects and reports it here. It still counts towards `limit`. Default: the listing
   * throws an `InvalidValueError`.
   */
  readonly onInvalid?: InvalidValueOptions['onInvalid']
}

/**
 * The result of `Store.list`. Entries are fetched page by page during iteration, and all pages come from one
 * revision.
 *
 * ```ts
 * for await (const { key, value } of etcd.list(prefix('/config/'))) console.log(key, value)
 * const entries = await etcd.list(prefix('/config/')).all()
 * ```
 *
 * `timeoutMs` applies to each page when iterating, and to the whole of `all()`.
 */
export class Listing<Value> implements AsyncIterable<Entry<Value>> {
  readonly #scope: Scope<Value, never>
  readonly #keys: Keys
  readonly #options: ListingOptions
  #revision: number | undefined

  constructor(scope: Scope<Value, never>, keys: Keys, options: ListingOptions) {
    this.#scope = scope
    this.#keys = keys
    this.#options = options
  }

  /**
   * The revision of the listing; undefined until the first page has arrived. A watch from `revision + 1` misses
   * nothing.
   */
  get revision(): number | undefined {
    return this.#revision
  }

  /**
   * Iterates from the first entry.
   *
   * @throws EtcdError `compacted` if the revision is compacted before the last page is read
   */
  async *[Symbol.asyncIterator](): AsyncGenerator<Entry<Value>, void, undefined> {
    const skip = (error: InvalidValueError): void =>
      reportInvalid(error, this.#options, this.#scope.calls.core.log)
    for await (const page of this.#pages(() => this.#options, skip)) yield* page
  }

  /** Returns all entries as an array. Restarts at a newer revision after a compaction, unless `revision` was given. */
  async all(): Promise<Entry<Value>[]> {
    const limits = this.#scope.calls.sharedLimits(this.#options)
    for (;;) {
      try {
        const pages: Entry<Value>[][] = []
        // Reported at the end, because the listing may restart.
        const skipped: InvalidValueError[] = []
        for await (const page of this.#pages(limits, (error) => skipped.push(error))) pages.push(page)
        for (const error of skipped) reportInvalid(error, this.#options, this.#scope.calls.core.log)
        return pages.flat()
      } catch (error) {
        // The caller has seen no entry yet, so the listing can restart at a newer revision.
        const isOld = error instanceof EtcdError && error.reason === 'compacted'
        if (!isOld || this.#options.revision !== undefined) throw error
      }
    }
  }

  async *#pages(
    limits: () => Limits,
    skip: (error: InvalidValueError) => void,
  ): AsyncGenerator<Entry<Value>[], void, undefined> {
    const { calls, space } = this.#scope
    const {
      sort = 'key',
      reverse = false,
      keysOnly,
      limit = Infinity,
      serializable,
      onInvalid,
    } = this.#options
    const isPaged = sort === 'key' && !reverse
    const first = listRequest(space, this.#keys, this.#options)
    let request = first
    let pageEntries = isPaged ? PAGE_ENTRIES_FIRST : Infinity
    for (let left = limit; ;) {
      const count = Math.min(left, pageEntries)
      const page = { ...request, limit: count === Infinity ? undefined : BigInt(count) }
      const read = (serializable: boolean | undefined) =>
        calls.repeatable({ ...limits(), serializable }, (options) =>
          calls.core.kv.range({ ...page, serializable }, options),
        )
      const { header, kvs, more } = await read(serializable).catch((error: unknown) => {
        // This member is behind the one that served the first page. A linearizable read waits for it to catch up.
        if (
          request !== first &&
          serializable &&
          error instanceof EtcdError &&
          error.reason === 'futureRevision'
        )
          return read(false)
        throw error
      })
      const revision = Number(request.revision ?? header!.revision)
      this.#revision = revision
      // With `keysOnly`, `Value` is undefined.
      if (onInvalid === undefined || keysOnly) yield entriesOf(space, kvs, keysOnly) as Entry<Value>[]
      else yield kvs.flatMap((keyValue) => space.validEntryOf(keyValue, skip) ?? [])
      left -= kvs.length
      const last = kvs.at(-1)
      if (!more || !isPaged || left === 0 || last === undefined) return
      request = { ...request, key: keyAfter(last.key), revision: BigInt(revision) }
      const fitting = Math.ceil((kvs.length * PAGE_BYTES) / bytesOf(kvs))
      pageEntries = Math.min(fitting, 8 * pageEntries, PAGE_ENTRIES_MAX)
    }
  }
}

function bytesOf(keyValues: readonly mvccpb.KeyValue[]): number {
  return keyValues.reduce((sum, { key, value }) => sum + key.length + value.length, 0)
}

/** The smallest key greater than `key`. */
function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1)
  next.set(key)
  return next
}
