// A request that overlaps other clients' writes and compactions sees one consistent revision.
import assert from 'node:assert/strict'
import { after, before, describe, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { type ClusterMember, ClusterProcess, GrpcError, ManualScope, toBytes } from '@etcd-ts/testkit'

const { Compact, Put, Range, RangeStream, Txn } = etcdserverpb.KVService
const { LeaseGrant, LeaseRevoke, LeaseTimeToLive } = etcdserverpb.LeaseService
const ROUNDS = 20

const putOp = (key: string) => ({ request: { case: 'requestPut', value: { key: toBytes(key) } } }) as const
const rangeOp = (key: string, revision: number) =>
  ({ request: { case: 'requestRange', value: { key: toBytes(key), revision: BigInt(revision) } } }) as const

void describe('requests that overlap', () => {
  const scope = new ManualScope()
  let leader: ClusterMember
  let follower: ClusterMember

  after(() => scope.end())
  before(async () => {
    const cluster = await ClusterProcess.start(scope)
    leader = await cluster.leader()
    follower = (await cluster.followers())[0]!
  })

  const put = async (key: string, lease = 0n): Promise<number> =>
    (await leader.grpc.call(Put, { key: toBytes(key), lease })).header!.revision
  const countAt = async (key: string, revision = 0): Promise<number> =>
    (await leader.grpc.call(Range, { key: toBytes(key), revision: BigInt(revision) })).count

  /** Runs `round` several times while other clients write keys below `busy/`. */
  async function underWrites(round: (i: number) => Promise<void>): Promise<void> {
    let isDone = false
    const writers = Array.from({ length: 8 }, async (_, writer) => {
      for (let i = 0; !isDone; i++) await put(`busy/${writer}/${i % 20}`)
    })
    try {
      for (let i = 0; i < ROUNDS; i++) await round(i)
    } finally {
      isDone = true
      await Promise.all(writers)
    }
  }

  void test('the header of a RangeStream names the revision of its data', () =>
    underWrites(async () => {
      const range = { key: toBytes('busy/'), rangeEnd: toBytes('busy0') }
      const { messages } = await leader.grpc.stream(
        RangeStream.path,
        RangeStream.request.encode(range),
        20_000,
      )
      const chunks = messages.map((bytes) => RangeStream.response.decode(bytes).rangeResponse!)
      const revision = BigInt(chunks.at(-1)!.header!.revision)
      const { kvs } = await leader.grpc.call(Range, { ...range, revision })
      assert.deepEqual(
        chunks.flatMap((chunk) => chunk.kvs),
        kvs,
      )
    }))

  void test('lease responses name the revision at which the keys were attached or deleted', () =>
    underWrites(async (i) => {
      const { ID } = await leader.grpc.call(LeaseGrant, { TTL: 600n })
      const key = `leased ${i}`
      const attached = await put(key, ID)
      const alive = await follower.grpc.call(LeaseTimeToLive, { ID, keys: true })
      assert.equal(alive.keys.length, 1)
      assert.ok(alive.header!.revision >= attached)

      const revoked = (await leader.grpc.call(LeaseRevoke, { ID })).header!.revision
      const gone = await follower.grpc.call(LeaseTimeToLive, { ID })
      assert.deepEqual([await countAt(key, revoked - 1), await countAt(key, revoked)], [1, 0])
      assert.equal(gone.TTL, -1n)
      assert.ok(gone.header!.revision >= revoked)
    }))

  void test('a follower accepts an acknowledged revision in a txn that writes', async () => {
    for (let i = 0; i < ROUNDS; i++) {
      const revision = await put('read')
      const { responses } = await follower.grpc.call(Txn, {
        success: [putOp('written'), rangeOp('read', revision)],
      })
      const { response } = responses[1]!
      assert.ok(response?.case === 'responseRange')
      assert.equal(response.value.kvs[0]?.modRevision, revision)
    }
  })

  void test('a txn that a concurrent compaction rejects has written nothing', async () => {
    let rejected = 0
    for (let i = 0; i < ROUNDS; i++) {
      const revision = await put('read')
      const key = `txn ${i}`
      const [, outcome] = await Promise.all([
        leader.grpc.call(Compact, { revision: BigInt(revision) }),
        leader.grpc
          .call(Txn, { success: [putOp(key), rangeOp('read', revision - 1)] })
          .catch((error: unknown) => error),
      ])
      const isRejected = outcome instanceof GrpcError
      if (isRejected) assert.match(outcome.text, /compacted/)
      assert.equal(await countAt(key), isRejected ? 0 : 1)
      if (isRejected) rejected++
    }
    assert.ok(rejected > 0)
  })
})
