import { getHeapStatistics } from 'node:v8'
import { ApiError, type etcdserverpb, formatJson } from '@etcd-ts/api'
import { V2Code, V2Error, type V2Store } from '@etcd-ts/v2store'
import type { DiskGuard } from '../quota/disk-guard.ts'
import type { Proposer } from '../raft/proposer.ts'

const MIB = 1024 * 1024
/** The rest of the heap is for the event history, a snapshot in progress, in-flight requests and the v3 API. */
const HEAP_SHARE = 1 / 4

/**
 * Rejects v2 writes that would not fit in memory, or on the disk. The v2 store lives on the JavaScript heap, and a member whose store
 * outgrows the heap can neither keep running nor restart.
 *
 * The check happens before proposing, never at apply time: heap size is local to a member, and etcd members apply
 * every committed write. Concurrent writes through other members can therefore overshoot the limit slightly.
 */
export class V2Quota implements Pick<Proposer, 'v2'> {
  readonly #store: V2Store
  readonly #proposer: Pick<Proposer, 'v2'>
  readonly #diskGuard: Pick<DiskGuard, 'problemFor'>
  readonly #limitBytes: number
  /** The bytes that in-flight proposals will add to the store, and the bytes that they hold until applied. */
  #growthBytes = 0
  #waitingBytes = 0

  constructor(
    store: V2Store,
    proposer: Pick<Proposer, 'v2'>,
    diskGuard: Pick<DiskGuard, 'problemFor'>,
    limitBytes = HEAP_SHARE * getHeapStatistics().heap_size_limit,
  ) {
    this.#store = store
    this.#proposer = proposer
    this.#diskGuard = diskGuard
    this.#limitBytes = limitBytes
  }

  /**
   * Like `Proposer.v2`, but enforces the quota. A write that does not grow the store is accepted even when the store
   * is full.
   *
   * @throws V2Error `storeFull`, or ApiError `requestTooLarge` or `tooManyRequests`, as a rejection; nothing was
   *   proposed
   */
  v2<Result>(request: etcdserverpb.RequestInit): Promise<Result> {
    const { Path: path = '', Val: value = '', PrevValue: prevValue = '' } = request
    const growthBytes = this.#growthOf(request)
    if (growthBytes > 0 && this.#store.sizeBytes + this.#growthBytes + growthBytes > this.#limitBytes)
      return Promise.reject(this.#full())
    const problem = this.#diskGuard.problemFor(addsData(request) ? path.length + value.length : 0)
    if (problem !== undefined)
      return Promise.reject(new V2Error(V2Code.storeFull, problem, this.#store.index))
    if (isLongerInJson(value, this.#limitBytes / 4)) return Promise.reject(new ApiError('requestTooLarge'))
    const waitingBytes = path.length + value.length + prevValue.length
    if (this.#waitingBytes > 0 && this.#waitingBytes + waitingBytes > this.#limitBytes / 2)
      return Promise.reject(new ApiError('tooManyRequests'))
    this.#growthBytes += growthBytes
    this.#waitingBytes += waitingBytes
    const release = (): void => {
      this.#growthBytes -= growthBytes
      this.#waitingBytes -= waitingBytes
    }
    const result = this.#proposer.v2<Result>(request)
    result.then(release, release)
    return result
  }

  #growthOf(request: etcdserverpb.RequestInit): number {
    if (!addsData(request)) return 0
    const { Method, Path = '', Val = '', Dir = false } = request
    return Math.max(0, this.#store.growth(Path, { value: Val, dir: Dir, unique: Method === 'POST' }))
  }

  #full(): V2Error {
    const cause =
      `this write would grow it beyond ${Math.floor(this.#limitBytes / MIB)} MiB, a quarter of the member's heap; ` +
      'delete v2 keys, or raise the heap limit of all members with NODE_OPTIONS=--max-old-space-size=MIB'
    return new V2Error(V2Code.storeFull, cause, this.#store.index)
  }
}

/** A refresh only renews a TTL. */
function addsData({ Method, Refresh }: etcdserverpb.RequestInit): boolean {
  return (Method === 'PUT' || Method === 'POST') && Refresh !== true
}

/** Whether `text` exceeds `bytes` once escaped, when one character can expand to six (`\u003c`). */
function isLongerInJson(text: string, bytes: number): boolean {
  if (6 * text.length <= bytes) return false
  let length = 0
  for (let at = 0; at < text.length && length <= bytes; at += 65_536)
    length += formatJson(text.slice(at, at + 65_536)).length
  return length > bytes
}
