import { getHeapStatistics } from 'node:v8'
import type { etcdserverpb } from '@etcd-ts/api'
import { memoryLimitBytes } from '@etcd-ts/platform'
import { SNAPSHOT_BYTES_MAX, V2Code, V2Error, type V2Growth, type V2Store, jsonBytes } from '@etcd-ts/v2store'
import type { LimitLog } from '../../common/log/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { DiskGuard } from '../../state-machine/quota/disk-guard.ts'
import type { Proposer } from '../../consensus/raft/proposer.ts'

const MIB = 1024 * 1024
/** The rest of the heap is for the event history, a snapshot in progress, in-flight requests and the v3 API. */
const HEAP_SHARE = 1 / 4
/** Taking a snapshot needs twice its size outside the heap. */
const MEMORY_SHARE = 1 / 6
/** With any heap. The rest of a snapshot is for the event history, and for concurrent writes through other members. */
const STORE_BYTES_MAX = 1536 * MIB
/** The most that the history takes in a snapshot: one event with two of the largest values, fully escaped. */
const HISTORY_BYTES = 136 * MIB
const NO_GROWTH: V2Growth = { sizeBytes: 0, heapBytes: 0 }

export interface V2QuotaParts {
  readonly cluster: Pick<Cluster, 'v2' | 'size'>
  readonly proposer: Pick<Proposer, 'v2'>
  readonly diskGuard: Pick<DiskGuard, 'problemFor'>
  readonly limitLog: LimitLog
}

/**
 * Rejects v2 writes that would not fit in memory, in a snapshot, or on the disk. A member whose store outgrows the
 * JavaScript heap or the largest snapshot can neither keep running nor restart.
 *
 * The check happens before proposing, never at apply time: heap size is local to a member, and etcd members apply
 * every committed write. Concurrent writes through other members can therefore overshoot the limit.
 */
export class V2Quota implements Pick<Proposer, 'v2'> {
  readonly #parts: V2QuotaParts
  readonly #store: V2Store
  readonly #heapBytesMax: number
  readonly #sizeBytesMax: number
  /** What in-flight proposals will add to the store, and the bytes that they hold until applied. */
  readonly #pending = { sizeBytes: 0, heapBytes: 0, heldBytes: 0 }

  constructor(parts: V2QuotaParts, heapBytesMax = HEAP_SHARE * getHeapStatistics().heap_size_limit) {
    this.#parts = parts
    this.#store = parts.cluster.v2
    this.#heapBytesMax = heapBytesMax
    this.#sizeBytesMax = Math.min(Math.max(heapBytesMax, MEMORY_SHARE * memoryLimitBytes()), STORE_BYTES_MAX)
  }

  /**
   * Like `Proposer.v2`, but enforces the quota. A write that does not grow the store is accepted even when the store
   * is full.
   *
   * @throws V2Error `storeFull`, or ApiError `requestTooLarge` or `tooManyRequests`, as a
   *   rejection; nothing was proposed
   */
  v2<Result>(request: etcdserverpb.RequestInit): Promise<Result> {
    const { Path: path = '', Val: value = '', PrevValue: prevValue = '' } = request
    const { proposer, diskGuard, limitLog } = this.#parts
    const pending = this.#pending
    const growth = this.#growthOf(request)
    const problem =
      this.#problemFor(growth) ?? diskGuard.problemFor(addsData(request) ? path.length + value.length : 0)
    if (problem !== undefined)
      return Promise.reject(new V2Error(V2Code.storeFull, problem, this.#store.index))
    if (isLongerInJson(value, this.#heapBytesMax / 4))
      return Promise.reject(limitLog.exceeded('v2 value as JSON', this.#heapBytesMax / 4))
    const heldBytes = path.length + value.length + prevValue.length
    if (
      (pending.heldBytes > 0 && pending.heldBytes + heldBytes > this.#heapBytesMax / 2) ||
      (growth.sizeBytes > 0 && pending.sizeBytes + growth.sizeBytes > this.#shareBytes())
    )
      return Promise.reject(limitLog.exceeded('pending v2 writes'))
    pending.sizeBytes += growth.sizeBytes
    pending.heapBytes += growth.heapBytes
    pending.heldBytes += heldBytes
    const release = (): void => {
      pending.sizeBytes -= growth.sizeBytes
      pending.heapBytes -= growth.heapBytes
      pending.heldBytes -= heldBytes
    }
    const result = proposer.v2<Result>(request)
    result.then(release, release)
    return result
  }

  #growthOf(request: etcdserverpb.RequestInit): V2Growth {
    if (!addsData(request)) return NO_GROWTH
    const { Method, Path = '', Val = '', Dir = false } = request
    const dir = Dir && !isUpdate(request)
    const { sizeBytes, heapBytes } = this.#store.growth(Path, { value: Val, dir, unique: Method === 'POST' })
    return { sizeBytes: Math.max(0, sizeBytes), heapBytes: Math.max(0, heapBytes) }
  }

  /** What this member may have in flight: the snapshot must fit even if every member adds as much. */
  #shareBytes(): number {
    return (SNAPSHOT_BYTES_MAX - HISTORY_BYTES - this.#store.sizeBytes) / this.#parts.cluster.size
  }

  /** @returns why the store has no room for a write, if so */
  #problemFor({ sizeBytes, heapBytes }: V2Growth): string | undefined {
    const store = this.#store
    const pending = this.#pending
    if (heapBytes > 0 && store.heapBytes + pending.heapBytes + heapBytes > this.#heapBytesMax) {
      return (
        `this write would grow it beyond ${inMib(this.#heapBytesMax)}, a quarter of the member's heap; ` +
        'delete v2 keys, or raise the heap limit of all members with NODE_OPTIONS=--max-old-space-size=MIB'
      )
    }
    if (sizeBytes === 0) return undefined
    if (store.sizeBytes + pending.sizeBytes + sizeBytes > this.#sizeBytesMax) {
      const advice = this.#sizeBytesMax < STORE_BYTES_MAX ? ', or give all members more memory' : ''
      return `this write would grow it beyond ${inMib(this.#sizeBytesMax)}, the most that fits in a snapshot; delete v2 keys${advice}`
    }
    if (sizeBytes <= this.#shareBytes()) return undefined
    return `this write takes ${inMib(sizeBytes)} in a snapshot, which has room for ${inMib(this.#shareBytes())} from each member`
  }
}

function inMib(bytes: number): string {
  return `${Math.floor(bytes / MIB)} MiB`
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
