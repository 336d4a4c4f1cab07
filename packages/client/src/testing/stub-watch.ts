import { errorTable, etcdserverpb, type ErrorReason } from '@etcd-ts/api'
import type { CancelReason, StreamCall } from '@etcd-ts/grpc'
import type { StreamHandler } from './stub-member.ts'

const { Watch } = etcdserverpb.WatchService

/** An asynchronous queue. */
class Arrivals<Item> {
  readonly #items: Item[] = []
  readonly #takers: ((item: Item) => void)[] = []

  add(item: Item): void {
    const taker = this.#takers.shift()
    if (taker === undefined) this.#items.push(item)
    else taker(item)
  }

  take(): Promise<Item> {
    const item = this.#items.shift()
    if (item !== undefined) return Promise.resolve(item)
    return new Promise((resolve) => {
      this.#takers.push(resolve)
    })
  }

  get empty(): boolean {
    return this.#items.length === 0
  }
}

/** The server side of one watch stream. The test sends the responses. */
export class StubWatch {
  readonly call: StreamCall
  readonly cancelled: Promise<CancelReason>
  readonly #requests = new Arrivals<etcdserverpb.WatchRequest>()

  constructor(call: StreamCall) {
    this.call = call
    call.onMessage = (bytes) => this.#requests.add(Watch.request.decode(Buffer.from(bytes)))
    this.cancelled = new Promise((resolve) => {
      call.onCancel = resolve
    })
  }

  /** Whether the test has consumed all requests. */
  get quiet(): boolean {
    return this.#requests.empty
  }

  async request(): Promise<NonNullable<etcdserverpb.WatchRequest['requestUnion']>> {
    return (await this.#requests.take()).requestUnion!
  }

  async creation(): Promise<etcdserverpb.WatchCreateRequest> {
    const request = await this.request()
    if (request.case !== 'createRequest') throw new Error(`got a ${request.case}`)
    return request.value
  }

  /** Waits for a create request and confirms it. */
  async create(watchId: bigint, revision: number): Promise<etcdserverpb.WatchCreateRequest> {
    const creation = await this.creation()
    this.send({ watchId, created: true, header: { revision } })
    return creation
  }

  send(response: etcdserverpb.WatchResponseInit): void {
    this.call.write(Watch.response.encode(response))
  }

  end(reason: ErrorReason): void {
    const { code, text } = errorTable[reason]
    this.call.end({ code, message: text })
  }
}

/** The watch streams of stub members, in the order in which they were opened. */
export class StubWatches {
  readonly #streams = new Arrivals<StubWatch>()

  /** Serves every stream of a member. */
  get handlers(): Readonly<Record<string, StreamHandler>> {
    return { [Watch.path]: (call) => this.#streams.add(new StubWatch(call)) }
  }

  next(): Promise<StubWatch> {
    return this.#streams.take()
  }
}

/** A put event for key `k`. */
export function put(
  modRevision: number,
  value = '',
): { kv: { key: Buffer; value: Buffer; modRevision: number } } {
  return { kv: { key: Buffer.from('k'), value: Buffer.from(value), modRevision } }
}
