/**
 * The wait queue behind locks and elections. It is compatible with etcd's Go client and with the Lock and Election
 * services.
 *
 * Each contender owns one key, NAME/LEASE, with the lease ID in hexadecimal, attached to that lease. Keys are ordered
 * by create revision, and the oldest key is the owner.
 */
import { ApiError, bytesOf, etcdserverpb, joinBytes, mvccpb } from '@etcd-ts/api'
import { unpooled } from '@etcd-ts/platform/bytes'
import type { RetryPolicy } from '../retry-policy.ts'
import { prefixEnd } from '../services/kv.ts'
import type { TransportClient } from '../transport-client.ts'
import { isGap } from '../watch/watch-types.ts'

const { CompareResult, CompareTarget, FilterType, SortOrder, SortTarget } = etcdserverpb
const { EventType } = mvccpb

/**
 * Bounds the deletion of the key after a failure. While the cluster is unreachable, a `lock` or `campaign` that has
 * timed out or was cancelled would otherwise not return.
 */
const LEAVE_TIMEOUT_MS = 5_000

/** A contender's position in the queue. */
export interface QueuePosition {
  /** The create revision of its key. Lower revisions are ahead in the queue. */
  readonly createRevision: number
  /** The value of its key. */
  readonly value: Uint8Array
  /** Whether the contender is at the head of the queue. */
  readonly isFirst: boolean
  /** The response header of the request that joined the queue. */
  readonly header: etcdserverpb.ResponseHeader
}

/** The key range of the queue `name`. */
export function queueOf(name: Uint8Array): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const key = unpooled(joinBytes([name, bytesOf('/')]))
  return { key, rangeEnd: unpooled(prefixEnd(key)) }
}

/** The range request that returns the owner of the queue `name`. */
export function ownerRange(name: Uint8Array): etcdserverpb.RangeRequestInit {
  return { ...queueOf(name), sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND, limit: 1n }
}

/** A compare that holds while `key` has this create revision. With 0, it holds while the key does not exist. */
export function isCreatedAt(key: Uint8Array, createRevision: bigint): etcdserverpb.CompareInit {
  return {
    key,
    target: CompareTarget.CREATE,
    result: CompareResult.EQUAL,
    targetUnion: { case: 'createRevision', value: createRevision },
  }
}

/**
 * A participant in the wait queue of a lock or election, identified by its lease. `Mutex` and `Election` are built on
 * it.
 */
export class Contender {
  /** The contender's key: `NAME/LEASE`. */
  readonly key: Uint8Array
  readonly #client: TransportClient
  readonly #name: Uint8Array
  readonly #leaseId: bigint

  constructor(client: TransportClient, name: Uint8Array, leaseId: bigint) {
    this.#client = client
    this.#name = unpooled(name)
    this.#leaseId = leaseId
    this.key = unpooled(joinBytes([queueOf(name).key, bytesOf(leaseId.toString(16))]))
  }

  /** Joins the queue by creating the key, unless it already exists. Idempotent. `retry` is for use by `Etcd`. */
  async enter(value: Uint8Array, signal?: AbortSignal, retry?: RetryPolicy): Promise<QueuePosition> {
    const range = (value: etcdserverpb.RangeRequestInit): etcdserverpb.RequestOpInit => {
      return { request: { case: 'requestRange', value } }
    }
    const put = { key: this.key, value, lease: this.#leaseId }
    const { header, succeeded, responses } = await this.#client.kv.txn(
      {
        compare: [isCreatedAt(this.key, 0n)],
        success: [{ request: { case: 'requestPut', value: put } }, range(ownerRange(this.#name))],
        failure: [range({ key: this.key }), range(ownerRange(this.#name))],
      },
      { retryPolicy: retry, ...(signal && { signal }) },
    )
    const pairs = responses.map(({ response }) => {
      return response?.case === 'responseRange' ? response.value.kvs[0] : undefined
    })
    const [own, first] = pairs
    const createRevision = succeeded ? header!.revision : own!.createRevision
    const isFirst = first === undefined || first.createRevision === createRevision
    return { createRevision, value: own?.value ?? value, isFirst, header: header! }
  }

  /**
   * Waits until no contender is ahead, then rereads the key, because the lease may have expired during the wait.
   *
   * @returns the header of that read
   * @throws ApiError `sessionExpired` if the key is gone, `contextCanceled` if `signal` aborts, or the error of a
   *   request
   */
  async waitForTurn(
    { createRevision }: QueuePosition,
    signal: AbortSignal,
    retry?: RetryPolicy,
  ): Promise<etcdserverpb.ResponseHeader> {
    const ahead = {
      ...ownerRange(this.#name),
      maxCreateRevision: BigInt(createRevision - 1),
      sortOrder: SortOrder.DESCEND,
    }
    for (;;) {
      const { kvs, header } = await this.#client.kv.range(ahead, { signal, retryPolicy: retry })
      const [before] = kvs
      if (before === undefined) break
      await this.#deletion(before.key, header!.revision + 1, signal).catch(
        (error: unknown) => retry?.backOff(error) ?? Promise.reject(error),
      )
    }
    const { kvs, header } = await this.#client.kv.range({ key: this.key }, { signal, retryPolicy: retry })
    if (kvs[0]?.createRevision !== createRevision) throw new ApiError('sessionExpired')
    return header!
  }

  /** Leaves the queue by deleting the key. */
  async leave(options?: { readonly signal?: AbortSignal; readonly timeoutMs?: number }): Promise<void> {
    await this.#client.kv.deleteRange({ key: this.key }, options)
  }

  /** Leaves the queue and rethrows `error`. */
  async giveUp(error: unknown): Promise<never> {
    // Best effort: if the delete fails, the key expires with its lease. The original error is the one to report.
    await this.leave({ timeoutMs: LEAVE_TIMEOUT_MS }).catch(() => undefined)
    throw error
  }

  /** Resolves when `key` is deleted at or after `startRevision`, or when a compaction or restore may hide that. */
  async #deletion(key: Uint8Array, startRevision: number, signal: AbortSignal): Promise<void> {
    const request = { key, startRevision: BigInt(startRevision), filters: [FilterType.NOPUT] }
    const options = { signal, requireLeader: true, noGap: true, timeline: this.#client.timeline }
    try {
      for await (const { events } of this.#client.watch(request, options)) {
        if (events.some(({ type }) => type === EventType.DELETE)) return
      }
    } catch (error) {
      if (!isGap(error)) throw error
    }
  }
}
