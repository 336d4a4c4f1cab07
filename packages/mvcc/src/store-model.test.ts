import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, etcdserverpb, mvccpb } from '@etcd-ts/api'
import { type Task, runToCompletion } from '@etcd-ts/platform'
import {
  type KvAnswer,
  type KvCall,
  KvGenerator,
  KvModel,
  type KvResult,
  SeededRandom,
  decodeResult,
  encodeCall,
  fromBytes,
  seeds,
  show,
  underSeed,
  withoutOpenChoices,
} from '@etcd-ts/testkit'
import type { LeaseIndex } from './lease-index.ts'
import type { Change, OperationResult } from './results.ts'
import type { MvccStore } from './store.ts'
import { ColdDisk, DISK_KINDS, type DiskKind } from './testing/cold-disk.ts'
import { TestStore, allKeys, unpacked } from './testing/test-store.ts'
import { checkDeleteRange, checkPut, checkRange, checkTxn } from './write/checks.ts'

const TXN_OPS_MAX = 128

/** A lessor with a fixed set of leases, which checks that what it is told fits together. */
class TestLeases implements LeaseIndex {
  readonly #leases: ReadonlySet<bigint>
  readonly keys = new Map<string, bigint>()

  constructor(leases: readonly bigint[]) {
    this.#leases = new Set(leases)
  }

  has(leaseId: bigint): boolean {
    return this.#leases.has(leaseId)
  }

  attach(leaseId: bigint, key: Uint8Array): void {
    assert.ok(this.has(leaseId))
    assert.equal(this.keys.get(fromBytes(key)), undefined)
    this.keys.set(fromBytes(key), leaseId)
  }

  detach(leaseId: bigint, key: Uint8Array): void {
    assert.equal(this.keys.get(fromBytes(key)), leaseId)
    this.keys.delete(fromBytes(key))
  }
}

function toResponse(result: OperationResult): etcdserverpb.ResponseOpInit {
  const header = { revision: result.kind === 'txn' ? 0 : result.revision }
  switch (result.kind) {
    case 'range': {
      const kvs = unpacked(result.kvs).map((kv) => mvccpb.KeyValue.decode(kv))
      return {
        response: { case: 'responseRange', value: { header, kvs, more: result.more, count: result.count } },
      }
    }
    case 'put': {
      const prevKv = result.prevKv === undefined ? undefined : mvccpb.KeyValue.decode(result.prevKv)
      return { response: { case: 'responsePut', value: { header, prevKv } } }
    }
    case 'deleteRange': {
      const prevKvs = unpacked(result.prevKvs).map((kv) => mvccpb.KeyValue.decode(kv))
      return {
        response: { case: 'responseDeleteRange', value: { header, deleted: result.deleted, prevKvs } },
      }
    }
    case 'txn': {
      const responses = result.responses.map(toResponse)
      return { response: { case: 'responseTxn', value: { header, succeeded: result.succeeded, responses } } }
    }
  }
}

/** The answer in the form of the model, by way of the messages that a server would send. */
function answerOf(call: KvCall, result: OperationResult): KvResult {
  const { response } = toResponse(result)
  switch (response?.case) {
    case 'responseRange':
      return decodeResult(call, etcdserverpb.RangeResponse.encode(response.value))
    case 'responsePut':
      return decodeResult(call, etcdserverpb.PutResponse.encode(response.value))
    case 'responseDeleteRange':
      return decodeResult(call, etcdserverpb.DeleteRangeResponse.encode(response.value))
    case 'responseTxn': {
      const header = { revision: result.revision }
      return decodeResult(call, etcdserverpb.TxnResponse.encode({ ...response.value, header }))
    }
    default:
      throw new Error('no response')
  }
}

/** Runs a task and its waits. */
async function finish<Result>(task: Task<Result>): Promise<Result> {
  for (;;) {
    const next = task.next()
    if (next.done === true) return next.value
    if (next.value !== undefined) await next.value()
  }
}

/** Reads a range as a server does, which gives way to a task at a cold row. */
async function readOrWait(store: MvccStore, range: etcdserverpb.RangeRequest): Promise<OperationResult> {
  const kvs: Uint8Array[] = []
  const ending = store.smallRange(range, Infinity, { push: (pair) => kvs.push(new Uint8Array(pair)) })
  if (ending === undefined) return await finish(store.rangeInSteps(range))
  return { kind: 'range', revision: store.revision, ...ending, kvs }
}

/** Does what a server does with a call: checks, then (for writes) what apply does. */
async function answer(store: MvccStore, call: KvCall): Promise<KvAnswer> {
  // The request's bytes are overwritten once it has been applied, as those of a connection's buffer are.
  const request = Uint8Array.from(encodeCall(call))
  try {
    switch (call.kind) {
      case 'range': {
        const range = etcdserverpb.RangeRequest.decode(request)
        checkRange(range)
        return answerOf(call, store.tryDivertRead() ? await readOrWait(store, range) : store.range(range))
      }
      case 'put': {
        const put = etcdserverpb.PutRequest.decode(request)
        checkPut(put)
        return answerOf(call, store.put(put))
      }
      case 'deleteRange': {
        const deletion = etcdserverpb.DeleteRangeRequest.decode(request)
        checkDeleteRange(deletion)
        return answerOf(call, store.deleteRange(deletion))
      }
      case 'txn': {
        const txn = etcdserverpb.TxnRequest.decode(request)
        runToCompletion(checkTxn(txn, TXN_OPS_MAX))
        return answerOf(call, await finish(store.txnInSteps(txn)))
      }
      case 'compact':
        void store.compact(call.revision)
        return { kind: 'compact', revision: store.revision }
    }
  } catch (error) {
    if (!(error instanceof ApiError)) throw error
    return { kind: 'error', code: error.code, message: error.message }
  } finally {
    request.fill(0xee)
  }
}

async function run(
  scope: Parameters<typeof TestStore.open>[0],
  seed: number,
  calls: number,
  kind: DiskKind,
): Promise<void> {
  const disk = ColdDisk.of(kind, seed)
  const leases = new TestLeases([7n, -5n])
  const options = { leases, compactionBatchRows: 7, cacheBytes: 0, disk }
  const opened = await TestStore.open(scope, options)
  const random = new SeededRandom(seed)
  const generator = new KvGenerator(random, { unknownSorts: true })
  const model = new KvModel()
  model.leases.add(7n).add(-5n)
  let changes: { revision: number; changes: readonly Change[] }[] = []
  const listen = (): void =>
    opened.store.setChangeListener((revision, made) => changes.push({ revision, changes: made }))
  listen()

  for (let i = 0; i < calls; i++) {
    const call = generator.next(model)
    const expected = withoutOpenChoices(call, model.call(call))
    const got = withoutOpenChoices(call, await answer(opened.store, call))
    assert.deepEqual(got, expected, `call ${i} of seed ${seed}: ${show(call)}`)
    assert.equal(opened.store.revision, model.revision)
    assert.equal(opened.store.compactedRevision, model.compactRevision)
    opened.store.checkInvariants()

    if (random.chance(0.01)) {
      const { hash } = await opened.store.hashKv(0n)
      assert.deepEqual({ hash }, { hash: (model.hashKv() as { hash: number }).hash }, `hash after call ${i}`)
    }
    if (random.chance(0.01)) {
      const stored = opened.store.range(allKeys).kvs.map((kv) => mvccpb.KeyValue.decode(kv))
      assert.deepEqual(
        stored.map((kv) => ({ ...kv, key: fromBytes(kv.key), value: fromBytes(kv.value) })),
        model.dump(),
      )
      for (const kv of stored) assert.equal(leases.keys.get(fromBytes(kv.key)) ?? 0n, kv.lease)
      assert.equal([...leases.keys].length, stored.filter((kv) => kv.lease !== 0n).length)
    }
    if (random.chance(0.004)) {
      const from = Math.max(opened.store.compactedRevision, 2)
      const read: typeof changes = []
      const expected = changes.filter(({ revision }) => revision >= from)
      const keyOf = ({ kv }: Change): string => fromBytes(mvccpb.KeyValue.decode(kv).key)
      const some = expected[random.below(expected.length)]?.changes[0]
      const unwanted = some === undefined || random.chance(0.5) ? undefined : keyOf(some)
      const isWanted = (key: string): boolean => key !== unwanted
      for (let next = from; next <= opened.store.revision;) {
        const [rowsMax, changesMax, bytesMax] = [30, 20, 2000].map((bound) => 1 + random.below(bound))
        const limits = { rowsMax: rowsMax!, changesMax: changesMax!, bytesMax: bytesMax! }
        next = await finish(
          opened.store.readChanges(next, limits, isWanted, (revision, made) =>
            read.push({ revision, changes: made }),
          ),
        )
      }
      const hex = (list: typeof changes): string[] =>
        list.flatMap(({ revision, changes: made }) =>
          made.map(({ deleted, kv }) => `${revision} ${deleted} ${Buffer.from(kv).toString('hex')}`),
        )
      // Compactions remove what is before them, and of the revision they are at nothing.
      const wanted = expected.map(({ revision, changes: made }) => {
        return { revision, changes: made.filter((change) => isWanted(keyOf(change))) }
      })
      assert.deepEqual(hex(read), hex(wanted))
      changes = expected
    }
    if (random.chance(disk === undefined ? 0.003 : 0.3)) await opened.backend.commit()
    if (random.chance(0.001)) {
      leases.keys.clear()
      await opened.reopen()
      listen()
    }
  }
  disk?.checkUsed()
}

for (const seed of seeds({ ci: 1, local: 1, long: 2, lowMax: 4 })) {
  for (const kind of DISK_KINDS) {
    const calls = kind === 'warm' ? 5000 : 1500
    void test(`${calls} random calls give what the model gives, with ${kind} rows, seed ${seed}`, async (context) => {
      await underSeed(seed, () => run(context, seed, calls, kind))
    })
  }
}
