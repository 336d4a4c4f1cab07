import { mvccpb, type etcdserverpb } from '@etcd-ts/api'
import { prefixEnd, type Client } from '@etcd-ts/client'

const PAGE_KEYS = 1000
/** As a key, the smallest possible one. As `rangeEnd`, no upper bound. */
const ZERO = Buffer.of(0)

export interface MirrorOptions {
  readonly source: Client
  readonly destination: Client
  /** The keys to mirror; empty for all. */
  readonly prefix: Uint8Array
  readonly destinationPrefix: Uint8Array
  /** The first revision to mirror. With 0, all keys are copied first and then watched. */
  readonly fromRevision: bigint
  /** Maximum number of operations per transaction, or 0 for no limit. A revision is split only if it exceeds this. */
  readonly operationsMax: number
}

/** Copies keys to another cluster and then applies their changes. Other keys at the destination remain. */
export class Mirror {
  /** Keys written and deleted at the destination so far. */
  count = 0
  readonly #options: MirrorOptions
  readonly #rangeEnd: Uint8Array

  constructor(options: MirrorOptions) {
    this.#options = options
    this.#rangeEnd = options.prefix.length === 0 ? ZERO : prefixEnd(options.prefix)
  }

  /**
   * Mirrors until an error occurs. A restart of the source is tolerated. Losing the destination during a write is
   * not, because the outcome of that write is unknown.
   *
   * @throws ApiError `compacted` if the source compacted unmirrored changes, or the error of a failed request or
   *   watch
   */
  async run(): Promise<void> {
    const { source, fromRevision } = this.#options
    const startRevision = fromRevision > 0n ? fromRevision : (await this.#copyAll()) + 1n
    const key = this.#firstKey
    for await (const { events } of source.watch({ key, rangeEnd: this.#rangeEnd, startRevision })) {
      await this.#apply(events)
    }
  }

  get #firstKey(): Uint8Array {
    const { prefix } = this.#options
    return prefix.length === 0 ? ZERO : prefix
  }

  /** @returns the revision at which the keys were read */
  async #copyAll(): Promise<bigint> {
    const { source, destination } = this.#options
    const request = { rangeEnd: this.#rangeEnd, limit: BigInt(PAGE_KEYS) }
    let page = await source.kv.range({ ...request, key: this.#firstKey })
    const revision = BigInt(page.header?.revision ?? 0)
    for (;;) {
      for (const { key, value } of page.kvs) {
        await destination.kv.put({ key: this.#keyThere(key), value })
        this.count++
      }
      const last = page.kvs.at(-1)
      if (!page.more || last === undefined) return revision
      page = await source.kv.range({ ...request, key: Buffer.concat([last.key, ZERO]), revision })
    }
  }

  /** Revisions never share a transaction, even in a backlog: readers at the destination may order keys by them. */
  async #apply(events: readonly mvccpb.Event[]): Promise<void> {
    const { operationsMax } = this.#options
    let operations: etcdserverpb.RequestOpInit[] = []
    let revision = 0
    for (const { type, kv } of events) {
      if (kv === undefined) continue
      const isFull = operationsMax > 0 && operations.length === operationsMax
      if (operations.length > 0 && (isFull || kv.modRevision !== revision)) {
        await this.#commit(operations)
        operations = []
      }
      revision = kv.modRevision
      const key = this.#keyThere(kv.key)
      operations.push({
        request:
          type === mvccpb.EventType.DELETE
            ? { case: 'requestDeleteRange', value: { key } }
            : { case: 'requestPut', value: { key, value: kv.value } },
      })
    }
    if (operations.length > 0) await this.#commit(operations)
  }

  async #commit(success: readonly etcdserverpb.RequestOpInit[]): Promise<void> {
    await this.#options.destination.kv.txn({ success })
    this.count += success.length
  }

  #keyThere(key: Uint8Array): Uint8Array {
    const { prefix, destinationPrefix } = this.#options
    return Buffer.concat([destinationPrefix, key.subarray(prefix.length)])
  }
}
