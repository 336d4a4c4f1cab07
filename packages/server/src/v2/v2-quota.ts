import { getHeapStatistics } from 'node:v8'
import { ApiError, type etcdserverpb, formatJson } from '@etcd-ts/api'
import { V2Code, V2Error, type V2Store } from '@etcd-ts/v2store'
import type { Proposer } from '../raft/proposer.ts'

const MIB = 1024 * 1024
/** The rest of the heap is for the history, the old nodes of a snapshot in progress, requests, responses and the v3 API. */
const HEAP_SHARE = 1 / 4

/**
 * Proposes the writes of v2 clients while they fit into memory. The v2 store lives on the JavaScript heap, and a member whose
 * store has outgrown it can neither go on nor start again.
 *
 * The decision comes before the proposal, because the heap is this member's own, and etcd applies every write in the log. Writes
 * that other members have in progress can therefore exceed the limit a little.
 */
export class V2Quota implements Pick<Proposer, 'v2'> {
  readonly #store: V2Store
  readonly #proposer: Pick<Proposer, 'v2'>
  readonly #limitBytes: number
  /** Of the writes that are proposed, but not applied: what they add to the store, and what they hold until then. */
  #growthBytes = 0
  #waitingBytes = 0

  constructor(
    store: V2Store,
    proposer: Pick<Proposer, 'v2'>,
    limitBytes = HEAP_SHARE * getHeapStatistics().heap_size_limit,
  ) {
    this.#store = store
    this.#proposer = proposer
    this.#limitBytes = limitBytes
  }

  /**
   * Does the same as `Proposer.v2`. A write that does not enlarge the store is accepted however large that is.
   *
   * @throws V2Error `storeFull`, ApiError `requestTooLarge` or `tooManyRequests` (as rejections): the request was not proposed
   */
  v2<Result>(request: etcdserverpb.RequestInit): Promise<Result> {
    const { Path: path = '', Val: value = '', PrevValue: prevValue = '' } = request
    const growthBytes = this.#growthOf(request)
    if (growthBytes > 0 && this.#store.sizeBytes + this.#growthBytes + growthBytes > this.#limitBytes)
      return Promise.reject(this.#full())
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

  #growthOf({ Method, Path = '', Val = '', Dir = false }: etcdserverpb.RequestInit): number {
    if (Method !== 'PUT' && Method !== 'POST') return 0
    return Math.max(0, this.#store.growth(Path, { value: Val, dir: Dir, unique: Method === 'POST' }))
  }

  #full(): V2Error {
    const cause =
      `this write would take it beyond ${Math.floor(this.#limitBytes / MIB)} MiB, a quarter of the member's heap; ` +
      'delete v2 keys, or give all members more with NODE_OPTIONS=--max-old-space-size=MIB'
    return new V2Error(V2Code.storeFull, cause, this.#store.index)
  }
}

/** Whether `text` may take more than `bytes` in a response or a snapshot, where a character can grow to `\u003c`. */
function isLongerInJson(text: string, bytes: number): boolean {
  if (6 * text.length <= bytes) return false
  let length = 0
  for (let at = 0; at < text.length && length <= bytes; at += 65_536)
    length += formatJson(text.slice(at, at + 65_536)).length
  return length > bytes
}
