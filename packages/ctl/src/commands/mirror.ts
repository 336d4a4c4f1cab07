import { ApiError, mvccpb, type etcdserverpb } from '@etcd-ts/api'
import { prefixEnd, RpcError, type Client } from '@etcd-ts/client'
import { Code } from '@etcd-ts/grpc'
import { watchBatches } from '../connection/watch-batches.ts'

const PAGE_KEYS = 1000
/** As a key, the smallest possible one. As `rangeEnd`, no upper bound. */
const ZERO = Buffer.of(0)

/** Until a backlog has lasted this long, each write gets a revision of its own, as with etcd's tool. Readers may order keys by it. */
const MERGE_AFTER_MS = 10_000
/** How long merging outlasts the backlog, which would otherwise return immediately. */
const MERGE_LINGER_MS = 1000
/** Two thirds of the default of `--max-request-bytes`. */
const MERGED_BYTES_MAX = 1024 * 1024

/** A put at the destination or, without a value, a deletion. */
interface Change {
  readonly key: Buffer
  readonly value: Uint8Array | undefined
}

/** Changes that must be applied atomically. */
type Write = readonly Change[]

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
  /** Default: 10,000 */
  readonly mergeAfterMs?: number
}

/** Copies keys to another cluster and then applies their changes. Other keys at the destination remain. */
export class Mirror {
  /** Keys written and deleted at the destination so far. */
  count = 0
  readonly #options: MirrorOptions
  readonly #rangeEnd: Uint8Array
  /** For a merged transaction. It is lowered if the destination has lower limits. */
  #mergedChangesMax: number
  /** Rises with the time in which several writes are waiting, and falls with all other time. */
  #backlogMs = 0
  #accountedMs = performance.now()

  constructor(options: MirrorOptions) {
    this.#options = options
    this.#mergedChangesMax = options.operationsMax || Infinity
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
    const watcher = source.watch({ key, rangeEnd: this.#rangeEnd, startRevision })
    for await (const responses of watchBatches(watcher)) {
      const writes = this.#writesOf(responses.flatMap(({ events }) => events))
      await this.#apply(writes)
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

  #writesOf(events: readonly mvccpb.Event[]): Write[] {
    const writes: Change[][] = []
    let revision: number | undefined
    for (const { type, kv } of events) {
      if (kv === undefined) continue
      if (kv.modRevision !== revision || writes.at(-1)!.length === this.#options.operationsMax)
        writes.push([])
      revision = kv.modRevision
      const value = type === mvccpb.EventType.DELETE ? undefined : kv.value
      writes.at(-1)!.push({ key: this.#keyThere(kv.key), value })
    }
    return writes
  }

  /** Applies writes in order. A lasting backlog shares transactions, because it could only grow at a round trip for each. */
  async #apply(writes: readonly Write[]): Promise<void> {
    const { mergeAfterMs = MERGE_AFTER_MS } = this.#options
    const account = (isBehind: boolean): void => {
      const elapsedMs = performance.now() - this.#accountedMs
      this.#accountedMs += elapsedMs
      const backlogMs = this.#backlogMs + (isBehind ? elapsedMs : -elapsedMs)
      this.#backlogMs = Math.min(Math.max(backlogMs, 0), mergeAfterMs + MERGE_LINGER_MS)
    }
    account(false)
    for (let from = 0; from < writes.length;) {
      const to = this.#backlogMs >= mergeAfterMs ? this.#mergedEnd(writes, from) : from + 1
      const changes = writes.slice(from, to).flat()
      try {
        await this.#options.destination.kv.txn({ success: changes.map(operationOf) })
        this.count += changes.length
        from = to
      } catch (error) {
        if (to === from + 1 || !mayBeTooLarge(error)) throw error
        this.#mergedChangesMax = Math.floor(changes.length / 2)
      }
      account(writes.length > 1)
    }
  }

  /** Returns the end of the writes that fit into one transaction, which can change each key only once. */
  #mergedEnd(writes: readonly Write[], from: number): number {
    const keys = new Set<string>()
    let [changes, sizeBytes] = [0, 0]
    for (let at = from; at < writes.length; at++) {
      for (const { key, value } of writes[at]!) {
        keys.add(key.toString('latin1'))
        changes++
        sizeBytes += key.length + (value?.length ?? 0)
      }
      if (keys.size < changes || changes > this.#mergedChangesMax || sizeBytes > MERGED_BYTES_MAX)
        return Math.max(at, from + 1)
    }
    return writes.length
  }

  #keyThere(key: Uint8Array): Buffer {
    const { prefix, destinationPrefix } = this.#options
    return Buffer.concat([destinationPrefix, key.subarray(prefix.length)])
  }
}

function operationOf({ key, value }: Change): etcdserverpb.RequestOpInit {
  if (value === undefined) return { request: { case: 'requestDeleteRange', value: { key } } }
  return { request: { case: 'requestPut', value: { key, value } } }
}

/** Whether a request was rejected, without effect, by the limits of the member or of its gRPC server. */
function mayBeTooLarge(error: unknown): boolean {
  if (error instanceof ApiError) return error.reason === 'tooManyOps' || error.reason === 'requestTooLarge'
  return error instanceof RpcError && error.code === Code.ResourceExhausted
}
