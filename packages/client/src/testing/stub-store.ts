import type { TestContext } from 'node:test'
import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import type { StreamCall } from '@etcd-ts/grpc'
import { Client } from '../core/client.ts'
import type { Clock } from '../core/clock.ts'
import { failWith, StubMember, type Handler } from './stub-member.ts'

const { KVService, LeaseService, WatchService, SortOrder } = etcdserverpb
const { EventType } = mvccpb

interface Codec<Message> {
  readonly path: string
  readonly request: { decode(bytes: Uint8Array): Message }
}

interface StubWatcher {
  readonly id: bigint
  readonly call: StreamCall
  readonly request: etcdserverpb.WatchCreateRequest
}

/** The subset of a member that locks and elections need. */
export class StubStore {
  readonly txns: etcdserverpb.TxnRequest[] = []
  readonly ranges: etcdserverpb.RangeRequest[] = []
  readonly watches: etcdserverpb.WatchCreateRequest[] = []
  /** Watches that start at or before this revision fail as compacted. */
  compacted = 0
  revision = 1
  /** Whether keep-alive requests get a response. */
  renews = true
  #pairs: mvccpb.KeyValue[] = []
  #leases = new Set<bigint>()
  #watchers: StubWatcher[] = []
  readonly #changes: mvccpb.Event[] = []
  readonly #onWatch = new Set<() => void>()

  /** Starts a stub member on this store and connects a client to it. */
  async connect(t: TestContext, clock?: Clock): Promise<Client> {
    const on = <Message>({ path, request }: Codec<Message>, answer: (message: Message) => Uint8Array) => {
      const handle: Handler = (call, bytes) => call.respond(answer(request.decode(Buffer.from(bytes))))
      return [path, handle] as const
    }
    const { Range, Txn, DeleteRange } = KVService
    const { LeaseGrant, LeaseRevoke, LeaseKeepAlive } = LeaseService
    const revoke: Handler = (call, bytes) => {
      if (this.revoke(LeaseRevoke.request.decode(bytes).ID)) call.respond(new Uint8Array())
      else failWith(call, 'leaseNotFound')
    }
    const handlers = Object.fromEntries([
      on(Range, (request) => {
        this.ranges.push(request)
        return Range.response.encode(this.#range(request))
      }),
      on(Txn, (request) => Txn.response.encode(this.#txn(request))),
      on(DeleteRange, ({ key }) => DeleteRange.response.encode({ deleted: this.delete(key) })),
      on(LeaseGrant, ({ TTL }) => LeaseGrant.response.encode({ ID: this.#grant(), TTL })),
      [LeaseRevoke.path, revoke],
    ])
    const member = await StubMember.start(t, handlers, {
      [WatchService.Watch.path]: (call) => this.#serveWatches(call),
      [LeaseKeepAlive.path]: (call) => {
        call.onMessage = (bytes) => {
          if (!this.renews) return
          const { ID } = LeaseKeepAlive.request.decode(bytes)
          call.write(LeaseKeepAlive.response.encode({ ID, TTL: this.#leases.has(ID) ? 2n : 0n }))
        }
      },
    })
    const client = await Client.connect({ endpoints: [member.endpoint], ...(clock && { clock }) })
    t.after(() => client.close())
    return client
  }

  get keys(): string[] {
    return this.#pairs.map(({ key }) => Buffer.from(key).toString())
  }

  /** Resolves when `key` is watched. */
  async watched(key: string): Promise<void> {
    while (!this.#watchers.some(({ request }) => Buffer.from(request.key).toString() === key)) {
      await new Promise<void>((resolve) => {
        this.#onWatch.add(resolve)
      })
    }
  }

  put(key: Uint8Array, value: Uint8Array, lease = 0n): void {
    const before = this.#find(key)
    const modRevision = ++this.revision
    const createRevision = before?.createRevision ?? modRevision
    const kv = mvccpb.KeyValue.create({ key, value, lease, createRevision, modRevision })
    this.#pairs = [...this.#pairs.filter((pair) => pair !== before), kv]
    this.#tell(mvccpb.Event.create({ type: EventType.PUT, kv }))
  }

  /** @returns the number of deleted keys: 0 or 1 */
  delete(key: Uint8Array): number {
    const pair = this.#find(key)
    if (pair === undefined) return 0
    this.#pairs = this.#pairs.filter((other) => other !== pair)
    const kv = { key: pair.key, modRevision: ++this.revision }
    this.#tell(mvccpb.Event.create({ type: EventType.DELETE, kv }))
    return 1
  }

  /** Revokes a lease and deletes its keys. @returns whether it existed */
  revoke(leaseId: bigint): boolean {
    for (const { key, lease } of this.#pairs) if (lease === leaseId) this.delete(key)
    return this.#leases.delete(leaseId)
  }

  #grant(): bigint {
    const leaseId = BigInt(0xa0 + this.#leases.size)
    this.#leases.add(leaseId)
    return leaseId
  }

  #find(key: Uint8Array): mvccpb.KeyValue | undefined {
    return this.#pairs.find((pair) => Buffer.compare(pair.key, key) === 0)
  }

  #range(request: etcdserverpb.RangeRequest): etcdserverpb.RangeResponse {
    const { maxCreateRevision, limit, sortOrder } = request
    const direction = sortOrder === SortOrder.DESCEND ? -1 : 1
    const found = this.#pairs.filter(({ key }) => isIn(key, request))
    const kvs = found
      .filter(({ createRevision }) => maxCreateRevision === 0n || createRevision <= Number(maxCreateRevision))
      .sort((a, b) => direction * (a.createRevision - b.createRevision))
      .slice(0, limit > 0n ? Number(limit) : undefined)
    const header = { revision: this.revision }
    return etcdserverpb.RangeResponse.create({ header, kvs, count: found.length })
  }

  #txn(request: etcdserverpb.TxnRequest): etcdserverpb.TxnResponseInit {
    this.txns.push(request)
    const succeeded = request.compare.every(({ key, targetUnion }) => {
      const createRevision = BigInt(this.#find(key)?.createRevision ?? 0)
      return targetUnion?.case === 'createRevision' && targetUnion.value === createRevision
    })
    const responses = (succeeded ? request.success : request.failure).map(({ request }) => {
      if (request?.case === 'requestRange') {
        return { response: { case: 'responseRange' as const, value: this.#range(request.value) } }
      }
      if (request?.case === 'requestPut')
        this.put(request.value.key, request.value.value, request.value.lease)
      if (request?.case === 'requestDeleteRange') this.delete(request.value.key)
      return {}
    })
    return { header: { revision: this.revision }, succeeded, responses }
  }

  #serveWatches(call: StreamCall): void {
    const send = (response: etcdserverpb.WatchResponseInit): void => {
      call.write(WatchService.Watch.response.encode({ header: { revision: this.revision }, ...response }))
    }
    call.onMessage = (bytes) => {
      const { requestUnion } = WatchService.Watch.request.decode(Buffer.from(bytes))
      if (requestUnion?.case === 'cancelRequest') {
        this.#watchers = this.#watchers.filter(({ id }) => id !== requestUnion.value.watchId)
      }
      if (requestUnion?.case !== 'createRequest') return
      const watcher = { id: BigInt(this.watches.length), call, request: requestUnion.value }
      this.watches.push(watcher.request)
      send({ watchId: watcher.id, created: true })
      if (watcher.request.startRevision <= this.compacted) {
        send({ watchId: watcher.id, canceled: true, compactRevision: this.compacted + 1 })
        return
      }
      this.#watchers.push(watcher)
      for (const change of this.#changes) this.#tellWatcher(watcher, change)
      for (const resolve of this.#onWatch) resolve()
    }
  }

  #tell(change: mvccpb.Event): void {
    this.#changes.push(change)
    for (const watcher of this.#watchers) this.#tellWatcher(watcher, change)
  }

  #tellWatcher({ id, call, request }: StubWatcher, change: mvccpb.Event): void {
    const { type, kv } = change
    const filter = type === EventType.PUT ? etcdserverpb.FilterType.NOPUT : etcdserverpb.FilterType.NODELETE
    if (!isIn(kv!.key, request) || request.filters.includes(filter)) return
    if (BigInt(kv!.modRevision) < request.startRevision) return
    const header = { revision: kv!.modRevision }
    call.write(WatchService.Watch.response.encode({ header, watchId: id, events: [change] }))
  }
}

function isIn(key: Uint8Array, range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }): boolean {
  if (range.rangeEnd.length === 0) return Buffer.compare(key, range.key) === 0
  return Buffer.compare(key, range.key) >= 0 && Buffer.compare(key, range.rangeEnd) < 0
}
