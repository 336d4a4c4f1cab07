import assert from 'node:assert/strict'
import { type Codec, etcdserverpb, type mvccpb } from '@etcd-ts/api'
import { Scheduler } from '@etcd-ts/platform'
import { type Scope, type SimPageCache, type SimPageCacheOptions, freeAfter, toBytes } from '@etcd-ts/testkit'
import { OperatedCluster } from './operated-cluster.ts'
import type { OpenStream } from './running-member.ts'
import type { Node } from './sim-node.ts'

const { Range, Txn } = etcdserverpb.KVService
const { Watch } = etcdserverpb.WatchService

export const READ_MS = 10
export const KEYS = 200
/** The revision at which the keys of `keyOf` have their first values. */
export const OLD_REVISION = 3n
/** The same with `sendsInParts`, whose values take more txns. */
export const OLD_REVISION_IN_PARTS = 41n

export const keyOf = (i: number): Uint8Array => toBytes(`k${String(i).padStart(3, '0')}`)
export const firstKeys = (count: number) => ({ key: keyOf(0), rangeEnd: keyOf(count) })
export const LARGE_KEY = toBytes('large')

interface Method<Init, Response> {
  readonly path: string
  readonly request: Pick<Codec<unknown, Init>, 'encode'>
  readonly response: Pick<Codec<Response, never>, 'decode'>
}

interface ColdMemberOptions extends Partial<SimPageCacheOptions> {
  /** Makes the values so large, and the memory budget so small, that a range of all keys is sent in parts. */
  readonly sendsInParts?: boolean | undefined
}

export interface Call<Response> {
  readonly stream: OpenStream
  readonly responses: Response[]
  isDone: boolean
}

/**
 * A simulated single member with the default limits, and clients on the network. Each of its `KEYS` keys has been written twice,
 * and all rows have been evicted since.
 */
export class ColdMember {
  readonly cluster: OperatedCluster
  readonly node: Node
  readonly cache: SimPageCache

  private constructor(cluster: OperatedCluster) {
    this.cluster = cluster
    this.node = cluster.leader!
    this.cache = this.node.process!.pageCache!
  }

  static async start(
    scope: Scope,
    { sendsInParts = false, ...options }: ColdMemberOptions = {},
  ): Promise<ColdMember> {
    const cluster = await OperatedCluster.start({
      members: 1,
      flags: sendsInParts ? ['--max-client-memory-bytes=1', '--max-request-bytes=140000'] : [],
      hasWireClients: true,
      coldRows: () => ({ readMs: READ_MS, ...options }),
      ports: (_, { clock }) => ({ scheduler: new Scheduler(clock), walSegmentBytes: 64_000_000 }),
    })
    freeAfter(scope, () => cluster.close())
    const member = new ColdMember(cluster)
    const [valueBytes, txnOps] = sendsInParts ? [27_000, 5] : [2000, KEYS / 2]
    for (const version of ['old', 'new']) {
      for (let first = 0; first < KEYS; first += txnOps)
        await member.#putAll(txnOps, (i) => ({
          key: keyOf(first + i),
          value: Buffer.alloc(valueBytes, `${version} ${i}`),
        }))
    }
    await member.#putAll(1, () => ({ key: LARGE_KEY, value: new Uint8Array(50_000) }))
    await member.#putAll(10, (i) => ({ key: toBytes(`other ${i}`) }))
    await cluster.settle('a commit', member.node.parts.backend.commit())
    return member
  }

  #putAll(length: number, put: (i: number) => etcdserverpb.PutRequestInit): Promise<unknown> {
    return this.call(Txn, {
      success: Array.from({ length }, (_, i) => ({
        request: { case: 'requestPut' as const, value: put(i) },
      })),
    })
  }

  /** Reads other keys, after which the member checks whether rows are cold. */
  async noticeColdRows(): Promise<void> {
    await this.call(Range, { key: toBytes('other'), rangeEnd: toBytes('p') })
    assert.ok(this.node.parts.store.areColdRowsLikely)
    this.cache.blockingReads = this.cache.prefetches = this.node.process!.blockedMsMax = 0
  }

  /** Starts a call, which must not fail. */
  send<Init, Response>(method: Method<Init, Response>, request: NoInfer<Init>): Call<Response> {
    const stream = this.node.running!.open(
      method.path,
      (message) => call.responses.push(method.response.decode(message)),
      (status) => {
        call.isDone = true
        if (status?.message) this.cluster.fail(new Error(status.message))
      },
    )
    const call: Call<Response> = { stream, responses: [], isDone: false }
    stream.send(method.request.encode(request))
    if (method.path !== Watch.path) stream.halfClose()
    return call
  }

  async call<Init, Response>(method: Method<Init, Response>, request: NoInfer<Init>): Promise<Response[]> {
    const call = this.send(method, request)
    await this.cluster.until(method.path, () => call.isDone)
    return call.responses
  }

  /** Resolves once the watcher has been created. */
  async watch(value: etcdserverpb.WatchCreateRequestInit): Promise<Call<etcdserverpb.WatchResponse>> {
    const watch = this.send(Watch, { requestUnion: { case: 'createRequest', value } })
    await this.cluster.until('the watcher', () => watch.responses.length > 0)
    return watch
  }

  /** Waits until a watcher has received `count` events. */
  async events({ responses }: Call<etcdserverpb.WatchResponse>, count: number): Promise<mvccpb.Event[]> {
    const received = (): mvccpb.Event[] => responses.flatMap(({ events }) => events)
    await this.cluster.until('the events', () => received().length >= count)
    return received()
  }
}
