/**
 * The queue of locks and elections. Mutexes, etcd's own clients and the lock and election services of members all
 * stand in the same one: each contender has one key, NAME/LEASE with the lease in hexadecimal, attached to its lease.
 * The order of the queue is that of the keys' create revisions, and the first in the queue is the owner.
 */
import { ApiError, bytesOf, etcdserverpb, joinBytes, mvccpb } from '@etcd-ts/api'
import type { ExtraRetries } from '../caller.ts'
import { prefixEnd } from '../kv.ts'
import type { TransportClient } from '../transport-client.ts'
import { CompactedError } from '../watch/watch-types.ts'

const { CompareResult, CompareTarget, FilterType, SortOrder, SortTarget } = etcdserverpb
const { EventType } = mvccpb

/** Time for leaving the queue after a failure. */
const LEAVE_TIMEOUT_MS = 5_000

/** A contender's place in the queue. */
export interface QueuePosition {
  /** Create revision of its key. Contenders with smaller ones come first. */
  readonly createRevision: number
  /** The value of its key. */
  readonly value: Uint8Array
  readonly isFirst: boolean
  readonly header: etcdserverpb.ResponseHeader
}

/** The range of all keys in the queue `name`. */
export function queueOf(name: Uint8Array): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
  const key = joinBytes([name, bytesOf('/')])
  return { key, rangeEnd: prefixEnd(key) }
}

/** The request that finds the owner of the queue `name`. */
export function ownerRange(name: Uint8Array): etcdserverpb.RangeRequestInit {
  return { ...queueOf(name), sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND, limit: 1n }
}

/** A compare that is true while `key` has this create revision; with 0, while there is no such key. */
export function isCreatedAt(key: Uint8Array, createRevision: bigint): etcdserverpb.CompareInit {
  return {
    key,
    target: CompareTarget.CREATE,
    result: CompareResult.EQUAL,
    targetUnion: { case: 'createRevision', value: createRevision },
  }
}

/** One contender in the queue `name`, known by its lease. */
export class Contender {
  readonly key: Uint8Array
  readonly #client: TransportClient
  readonly #name: Uint8Array
  readonly #leaseId: bigint

  constructor(client: TransportClient, name: Uint8Array, leaseId: bigint) {
    this.#client = client
    this.#name = name
    this.#leaseId = leaseId
    this.key = joinBytes([queueOf(name).key, bytesOf(leaseId.toString(16))])
  }

  /** Puts the key, unless it is there. */
  async enter(value: Uint8Array, signal?: AbortSignal, retry?: ExtraRetries): Promise<QueuePosition> {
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
      { retry, ...(signal && { signal }) },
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
   * Waits until nobody is in front of a place, then reads its key once more: the lease may have ended meanwhile.
   *
   * @returns the header of that read
   * @throws ApiError `sessionExpired` when the key is gone, `contextCanceled` when `signal` aborts; whatever a call
   * throws
   */
  async waitForTurn(
    { createRevision }: QueuePosition,
    signal: AbortSignal,
    retry?: ExtraRetries,
  ): Promise<etcdserverpb.ResponseHeader> {
    const ahead = {
      ...ownerRange(this.#name),
      maxCreateRevision: BigInt(createRevision - 1),
      sortOrder: SortOrder.DESCEND,
    }
    for (;;) {
      const { kvs, header } = await this.#client.kv.range(ahead, { signal, retry })
      const [before] = kvs
      if (before === undefined) break
      await this.#deletion(before.key, header!.revision + 1, signal).catch(
        (error: unknown) => retry?.backOff(error) ?? Promise.reject(error),
      )
    }
    const { kvs, header } = await this.#client.kv.range({ key: this.key }, { signal, retry })
    if (kvs[0]?.createRevision !== createRevision) throw new ApiError('sessionExpired')
    return header!
  }

  /** Leaves the queue. */
  async leave(options?: { readonly signal?: AbortSignal; readonly timeoutMs?: number }): Promise<void> {
    await this.#client.kv.deleteRange({ key: this.key }, options)
  }

  /** Leaves the queue because of `error`, and throws it. */
  async giveUp(error: unknown): Promise<never> {
    // Without an answer the key stays until its lease ends; the error at hand is the one that matters.
    await this.leave({ timeoutMs: LEAVE_TIMEOUT_MS }).catch(() => undefined)
    throw error
  }

  /** Resolves when `key` has been deleted since `startRevision`, or may have been. */
  async #deletion(key: Uint8Array, startRevision: number, signal: AbortSignal): Promise<void> {
    const request = { key, startRevision: BigInt(startRevision), filters: [FilterType.NOPUT] }
    const options = { signal, requireLeader: true, noGap: true }
    try {
      for await (const { events } of this.#client.watch(request, options)) {
        if (events.some(({ type }) => type === EventType.DELETE)) return
      }
    } catch (error) {
      if (!(error instanceof CompactedError)) throw error
    }
  }
}
