import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb, mvccpb } from '@etcd-ts/api'
import { SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import type { MvccStore } from '../store.ts'
import { TestStore, allKeys, bytes, deleteRequest, putRequest, txnRequest } from '../testing/test-store.ts'

const { EQUAL, GREATER, LESS, NOT_EQUAL } = etcdserverpb.CompareResult
const { VERSION, CREATE, MOD } = etcdserverpb.CompareTarget
/** Enough for a dozen leaves of the index. */
const KEYS = 1200

const keyOf = (i: number): string => `k${String(i).padStart(4, '0')}`

interface Case {
  readonly from: string
  readonly to: string
  readonly target: etcdserverpb.CompareTarget
  readonly result: etcdserverpb.CompareResult
  readonly given: number
}

/** What a txn of the store says. */
function holds(store: MvccStore, { from, to, target, result, given }: Case): boolean {
  const value = BigInt(given)
  const targetUnion = (
    {
      [VERSION]: { case: 'version', value },
      [CREATE]: { case: 'createRevision', value },
      [MOD]: { case: 'modRevision', value },
    } as const
  )[target as typeof VERSION | typeof CREATE | typeof MOD]
  const compare = etcdserverpb.Compare.create({
    key: bytes(from),
    rangeEnd: bytes(to),
    target,
    result,
    targetUnion,
  })
  return store.txn(txnRequest([], [], [compare])).succeeded
}

/** The same, by a look at each pair. */
function isTrue(pairs: readonly mvccpb.KeyValue[], { from, to, target, result, given }: Case): boolean {
  const numbers = pairs
    .filter(({ key }) => Buffer.compare(key, bytes(from)) >= 0)
    .filter(({ key }) => to === '\0' || Buffer.compare(key, bytes(to)) < 0)
    .map(({ version, createRevision, modRevision }) =>
      target === VERSION ? version : target === CREATE ? createRevision : modRevision,
    )
  // A range without keys is compared like a key that is not there.
  return (numbers.length === 0 ? [0] : numbers).every((number) => {
    switch (result) {
      case EQUAL:
        return number === given
      case NOT_EQUAL:
        return number !== given
      case GREATER:
        return number > given
      default:
        return number < given
    }
  })
}

for (const seed of seeds({ ci: 3, local: 3, long: 12, lowMax: 12 })) {
  void test(`a compare of a range holds if it does for each key, seed ${seed}`, async (context) => {
    await underSeed(seed, async () => {
      const random = new SeededRandom(seed)
      const { store } = await TestStore.open(context)
      for (let round = 0; round < 15; round++) {
        const first = random.below(KEYS)
        const some = random.pick([1, 10, KEYS])
        if (random.chance(0.3)) store.deleteRange(deleteRequest(keyOf(first), keyOf(first + some)))
        else for (let i = 0; i < some; i++) store.put(putRequest(keyOf((first + i * 7) % KEYS)))
        if (random.chance(0.2) && store.revision > store.compactedRevision)
          await store.compact(BigInt(store.revision))
        const pairs = store.range(allKeys).kvs.map((kv) => mvccpb.KeyValue.decode(kv))
        for (let i = 0; i < 20; i++) {
          const from = random.below(KEYS)
          const target = random.pick([VERSION, CREATE, MOD])
          const compared: Case = {
            from: keyOf(from),
            to: random.pick(['\0', 'l', keyOf(from + random.below(KEYS))]),
            target,
            result: random.pick([EQUAL, NOT_EQUAL, GREATER, LESS]),
            given: target === VERSION ? random.below(4) : random.between(0, store.revision + 1),
          }
          assert.equal(holds(store, compared), isTrue(pairs, compared), JSON.stringify(compared))
        }
      }
    })
  })
}
