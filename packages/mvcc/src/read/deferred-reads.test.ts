import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { etcdserverpb } from '@etcd-ts/api'
import { runToCompletion } from '@etcd-ts/platform'
import { SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import type { OperationResult } from '../results.ts'
import type { MvccStore } from '../store.ts'
import {
  TestStore,
  deleteOp,
  deleteRequest,
  putOp,
  putRequest,
  rangeOp,
  rangeRequest,
  txnOp,
  txnRequest,
  unpacked,
} from '../testing/test-store.ts'

/** They fill three leaves of the index. With a step for each row, a range that has a whole leaf is large. */
const KEYS = 300
const keyOf = (i: number): string => `k${String(i).padStart(3, '0')}`

function fill(store: MvccStore, value: string): void {
  for (let i = 0; i < KEYS; i++) store.put(putRequest(keyOf(i), value))
}

/** A result whose pairs can be compared, whatever holds their bytes. */
function plain(result: OperationResult): unknown {
  switch (result.kind) {
    case 'range':
      return { ...result, kvs: unpacked(result.kvs).join() }
    case 'deleteRange':
      return { ...result, prevKvs: unpacked(result.prevKvs).join() }
    case 'txn':
      return { ...result, responses: result.responses.map(plain) }
    case 'put':
      return { ...result, prevKv: result.prevKv?.join() }
  }
}

const range = rangeOp(rangeRequest('k', 'l'))
const deletion = deleteOp(deleteRequest('k', 'l', true))
const putInside = putOp(putRequest(keyOf(7), 'inside'))
const putOutside = putOp(putRequest('z', 'outside'))

for (const { name, operations, late } of [
  { name: 'a range before a write', operations: [range, putInside], late: 1 },
  { name: 'a range behind a write', operations: [putInside, range], late: 1 },
  { name: 'a range between writes of other keys', operations: [putOutside, range, putOutside], late: 1 },
  {
    name: 'ranges around a deletion with its pairs',
    operations: [range, txnOp(txnRequest([deletion])), range],
    late: 3,
  },
  { name: 'a range between writes of its keys', operations: [putInside, range, putInside], late: 0 },
  { name: 'the pairs of a deletion behind a write of its keys', operations: [putInside, deletion], late: 0 },
  { name: 'a small range', operations: [putOutside, rangeOp(rangeRequest('k00', 'k01'))], late: 0 },
])
  void test(`${late > 0 ? 'read after its txn' : 'read at once'}: ${name}`, async (context) => {
    const { store } = await TestStore.open(context, { rowsPerStep: 1 })
    fill(store, 'old')
    assert.equal(
      runToCompletion(store.txnInSteps(txnRequest(operations), true)).unread?.ranges.length ?? 0,
      late,
    )
  })

function randomOperation(random: SeededRandom, revision: number, depth: number): etcdserverpb.RequestOp {
  const from = random.pick(['a', keyOf(0), keyOf(140), keyOf(290)])
  const to = random.pick(['', keyOf(140), 'l', '\0'])
  const kind = random.below(depth > 0 ? 8 : 7)
  if (kind < 2)
    return putOp({
      ...putRequest(
        random.pick(['a', keyOf(0), keyOf(140), 'z']),
        `put ${random.below(99)}`.repeat(random.pick([1, 1000])),
      ),
      prevKv: true,
    })
  if (kind < 4) return deleteOp(deleteRequest(from, to, random.chance(0.8)))
  if (kind === 7) return txnOp(randomTxn(random, revision, depth - 1))
  const more = random.pick([{}, {}, { limit: 3n }, { countOnly: true }, { revision: BigInt(revision - 9) }])
  return rangeOp(rangeRequest(from, to, more))
}

function randomTxn(random: SeededRandom, revision: number, depth: number): etcdserverpb.TxnRequest {
  return txnRequest(
    Array.from({ length: random.between(1, 4) }, () => randomOperation(random, revision, depth)),
  )
}

for (const seed of seeds({ ci: 2, local: 2, lowMax: 4 }))
  void test(`deferred reads give what the txn has seen, whatever is written and compacted meanwhile, seed ${seed}`, (context) =>
    underSeed(seed, async () => {
      const random = new SeededRandom(seed)
      const whole = await TestStore.open(context, { rowsPerStep: 1_000_000 })
      const { store } = await TestStore.open(context, { rowsPerStep: 1 })
      for (const each of [whole.store, store]) fill(each, 'first')
      for (let round = 0; round < 25; round++) {
        const txn = randomTxn(random, store.revision, 1)
        const expected = whole.store.txn(txn)
        const result = runToCompletion(store.txnInSteps(txn, true))
        const pin = result.unread && store.pin(result.unread.revision)
        for (const each of [whole.store, store]) fill(each, `round ${round}`)
        const compacted = store.compact(BigInt(store.revision - 10))
        // A compaction that did not wait would be done with this one.
        await whole.store.compact(BigInt(store.revision - 10))
        const read = result.unread === undefined ? result : runToCompletion(result.unread.task)
        pin?.release()
        assert.deepEqual(plain(read), plain(expected), `round ${round}`)
        await compacted
      }
    }))

void test('a compaction goes on when the pin of a deferred read is released', async (context) => {
  const { store } = await TestStore.open(context, { rowsPerStep: 1 })
  fill(store, 'old')
  const result = runToCompletion(store.txnInSteps(txnRequest([deletion]), true))
  const pin = store.pin(result.unread!.revision)
  const compacted = store.compact(BigInt(store.revision))
  pin.release()
  await compacted
  assert.equal(store.compactionHashes().length, 1)
})
