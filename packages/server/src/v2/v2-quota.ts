import { getHeapStatistics } from 'node:v8'
import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import { SNAPSHOT_BYTES_MAX, V2Code, V2Error, type V2Store, jsonBytes } from '@etcd-ts/v2store'
import type { DiskGuard } from '../quota/disk-guard.ts'
import type { Proposer } from '../raft/proposer.ts'

const MIB = 1024 * 1024
/** The rest of the heap is for the event history, a snapshot in progress, in-flight requests and the v3 API. */
const HEAP_SHARE = 1 / 4
/** With any heap. The rest of a snapshot is for the event history, and for concurrent writes through other members. */
const STORE_BYTES_MAX = 1536 * MIB
/** The most that the history takes in a snapshot: one event with two of the largest values, fully escaped. */
const HISTORY_BYTES = 136 * MIB
/** How many members are assumed to accept writes at the same time. */
const MEMBERS = 7
/** More than the largest value. Only a key that creates many directories exceeds it: each repeats its whole path. */
const WRITE_BYTES_MAX = 64 * MIB

/**
 * Rejects v2 writes that would not fit in memory, in a snapshot, or on the disk. A member whose store outgrows the
 * JavaScript heap or the largest snapshot can neither keep running nor restart.
 *
 * The check happens before proposing, never at apply time: heap size is local to a member, and etcd members apply
 * every committed write. Concurrent writes through other members can therefore overshoot the limit.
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
    this.#limitBytes = Math.min(limitBytes, STORE_BYTES_MAX)
  }

  /**
   * Like `Proposer.v2`, but enforces the quota. A write that does not grow the store is accepted even when the store
   * is full.
   *
   * @throws V2Error `storeFull` or `invalidField`, or ApiError `requestTooLarge` or `tooManyRequests`, as a
   *   rejection; nothing was proposed
   */
  v2<Result>(request: etcdserverpb.RequestInit): Promise<Result> {
    const { Path: path = '', Val: value = '', PrevValue: prevValue = '' } = request
    const growthBytes = this.#growthOf(request)
    if (growthBytes > 0 && this.#store.sizeBytes + this.#growthBytes + growthBytes > this.#limitBytes)
      return Promise.reject(this.#full())
    if (growthBytes > WRITE_BYTES_MAX) return Promise.reject(this.#tooDeep(growthBytes))
    const problem = this.#diskGuard.problemFor(addsData(request) ? path.length + value.length : 0)
    if (problem !== undefined)
      return Promise.reject(new V2Error(V2Code.storeFull, problem, this.#store.index))
    if (isLongerInJson(value, this.#limitBytes / 4)) return Promise.reject(new ApiError('requestTooLarge'))
    const waitingBytes = path.length + value.length + prevValue.length
    if (
      this.#waitingBytes > 0 &&
      (this.#waitingBytes + waitingBytes > this.#limitBytes / 2 || this.#risksSnapshot(growthBytes))
    )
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
    const dir = Dir && !isUpdate(request)
    return Math.max(0, this.#store.growth(Path, { value: Val, dir, unique: Method === 'POST' }))
  }

  /** Whether the snapshot would be too large if every member had as much in flight as this one. */
  #risksSnapshot(growthBytes: number): boolean {
    const roomBytes = SNAPSHOT_BYTES_MAX - HISTORY_BYTES - this.#store.sizeBytes
    return growthBytes > 0 && MEMBERS * (this.#growthBytes + growthBytes) > roomBytes
  }

  #full(): V2Error {
    const advice =
      this.#limitBytes === STORE_BYTES_MAX
        ? 'the most that fits in a snapshot; delete v2 keys'
        : "a quarter of the member's heap; " +
          'delete v2 keys, or raise the heap limit of all members with NODE_OPTIONS=--max-old-space-size=MIB'
    const cause = `this write would grow it beyond ${Math.floor(this.#limitBytes / MIB)} MiB, ${advice}`
    return new V2Error(V2Code.storeFull, cause, this.#store.index)
  }

  #tooDeep(growthBytes: number): V2Error {
    const cause =
      `the key is too deep: with its directories it takes ${Math.ceil(growthBytes / MIB)} MiB, ` +
      `and one write may add ${WRITE_BYTES_MAX / MIB} MiB to the v2 store`
    return new V2Error(V2Code.invalidField, cause, this.#store.index)
  }
}

/** A refresh only renews a TTL, unless the request also creates a node or turns a file into a directory. */
function addsData(request: etcdserverpb.RequestInit): boolean {
  const { Method, Refresh, PrevExist, Dir } = request
  if (Method !== 'PUT') return Method === 'POST'
  return Refresh !== true || PrevExist === false || (Dir === true && !isUpdate(request))
}

/** Whether the request changes an existing node. It then ignores `Dir`. */
function isUpdate({ Method, PrevExist, PrevIndex = 0n, PrevValue = '' }: etcdserverpb.RequestInit): boolean {
  return Method === 'PUT' && (PrevExist ?? (PrevIndex !== 0n || PrevValue !== ''))
}

/** Whether `text` exceeds `bytes` once escaped, when one character can expand to six (`\u003c`). */
function isLongerInJson(text: string, bytes: number): boolean {
  return 6 * text.length > bytes && jsonBytes(text) > bytes
}
