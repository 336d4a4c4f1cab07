// @tier ci
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isDeepStrictEqual } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { type Task, runToCompletion, systemClock } from '@etcd-ts/platform'
import { SeededRandom, seeds, underSeed } from '@etcd-ts/testkit'
import type { LeaseIndex } from '../lease-index.ts'
import type { DeleteRangeResult, OperationResult, Pairs, TxnResult } from '../results.ts'
import type { MvccStore } from '../store.ts'
import {
  TestStore,
  allKeys,
  bytes,
  deleteOp,
  deleteRequest,
  dump,
  putOp,
  putRequest,
  rangeOp,
  rangeRequest,
  txnOp,
  txnRequest,
  unpacked,
} from '../testing/test-store.ts'

interface Size {
  /** In the store. */
  readonly keys: number
  /** That a step changes. */
  readonly rowsPerStep: number
  readonly rounds: number
  /** How often somebody reads the store between two steps. */
  readonly looks: number
}

/** With the first one there is a step for each key, and with the second one whole leaves of the index are deleted at once. */
const sizes: readonly Size[] = [
  { keys: 24, rowsPerStep: 1, rounds: 10, looks: 1 },
  { keys: 3000, rowsPerStep: 128, rounds: 3, looks: 0.05 },
]

/** The keys of each lease. */
class LeasedKeys implements LeaseIndex {
  readonly keys = new Map<bigint, Set<string>>()

  has(): boolean {
    return true
  }

  attach(lease: bigint, key: Uint8Array): void {
    const keys = this.keys.get(lease)
    if (keys === undefined) this.keys.set(lease, new Set([textOf(key)]))
    else keys.add(textOf(key))
  }

  detach(lease: bigint, key: Uint8Array): void {
    assert.ok(this.keys.get(lease)?.delete(textOf(key)), `${textOf(key)} hangs on the lease ${lease}`)
  }

  sorted(): readonly string[] {
    return [...this.keys].flatMap(([lease, keys]) => [...keys].map((key) => `${lease} ${key}`)).sort()
  }
}

/** Leases that lose the keys of a whole range at once. */
class RangeLeasedKeys extends LeasedKeys {
  override detach(lease: bigint, key: Uint8Array): void {
    this.keys.get(lease)?.delete(textOf(key))
  }

  detachRange(lease: bigint, from: Uint8Array, to: Uint8Array): void {
    const keys = this.keys.get(lease)!
    for (const key of keys)
      if (key >= textOf(from) && (textOf(to) === '\0' || key < textOf(to))) keys.delete(key)
  }
}

const textOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1')

type Change = (store: MvccStore, leases: LeasedKeys) => Task<DeleteRangeResult | TxnResult | void>

const keyOf = (i: number): string => `k${String(i).padStart(4, '0')}`

function randomCompare(random: SeededRandom, key: string): etcdserverpb.Compare {
  const { VERSION, CREATE, MOD } = etcdserverpb.CompareTarget
  const { EQUAL, NOT_EQUAL, GREATER, LESS } = etcdserverpb.CompareResult
  const target = random.pick([VERSION, CREATE, MOD])
  const value = BigInt(random.below(target === VERSION ? 3 : 100))
  return etcdserverpb.Compare.create({
    key: bytes(key),
    rangeEnd: bytes('l'),
    target,
    result: random.pick([EQUAL, NOT_EQUAL, GREATER, LESS]),
    targetUnion:
      target === VERSION
        ? { case: 'version', value }
        : { case: target === CREATE ? 'createRevision' : 'modRevision', value },
  })
}

/** A change of many keys, as an entry of the log would be. */
function randomChange(random: SeededRandom, keyCount: number): Change {
  const someKey = (): string => keyOf(random.below(random.pick([keyCount, 2])))
  const deletion = (): etcdserverpb.DeleteRangeRequest =>
    deleteRequest(someKey(), random.pick(['\0', 'l', keyOf(keyCount / 2)]), random.chance(0.3))
  if (random.chance(0.3)) {
    const request = deletion()
    return (store) => store.deleteRangeInSteps(request)
  }
  if (random.chance(0.2)) {
    const keys = Array.from({ length: keyCount / 2 }, (_, i) => bytes(keyOf(i * 2)))
    return (store) => store.deleteKeysInSteps(keys)
  }
  if (random.chance(0.3)) {
    return function* (store, leases) {
      yield* store.deleteLeasedInSteps(1n, bytes('k'), bytes('l'))
      leases.keys.delete(1n)
    }
  }
  const compare = randomCompare(random, someKey())
  const operations = [
    deleteOp(deletion()),
    putOp(putRequest(`m${someKey()}`, 'put between')),
    rangeOp(rangeRequest('k', 'n')),
    txnOp(txnRequest([deleteOp(deleteRequest('m', 'n'))], [], [compare])),
    putOp(putRequest('z', 'put last')),
  ]
  return (store) => store.txnInSteps(txnRequest(operations, operations.slice(1), [compare]))
}

/** What a reader sees, in a range and in a transaction with a compare that only holds in this state. */
function seen(store: MvccStore) {
  const { kvs, count, revision } = store.range(allKeys)
  const newest = etcdserverpb.Compare.create({
    key: bytes('\0'),
    rangeEnd: bytes('\0'),
    target: etcdserverpb.CompareTarget.MOD,
    result: etcdserverpb.CompareResult.LESS,
    targetUnion: { case: 'modRevision', value: BigInt(revision + 1) },
  })
  const { succeeded, responses } = store.txn(txnRequest([rangeOp(allKeys)], [], [newest]))
  const [inTxn] = responses
  assert.ok(inTxn?.kind === 'range')
  return { kvs: texts(kvs), count, revision, succeeded, inTxn: texts(inTxn.kvs) }
}

const texts = (pairs: Pairs): string[] => unpacked(pairs).map((pair) => pair.toString('latin1'))

/** Does not describe the difference, which would take minutes for thousands of keys. */
function same(actual: unknown, expected: unknown, what: string): void {
  assert.ok(isDeepStrictEqual(actual, expected), what)
}

const pairsOf = ({ prevKvs, unread }: DeleteRangeResult): Pairs =>
  unread === undefined ? prevKvs : runToCompletion(unread.task)

/** A result whose pairs can be compared, whatever holds their bytes. */
function plain(result: OperationResult | void): unknown {
  switch (result?.kind) {
    case 'range':
      return { ...result, kvs: texts(result.kvs) }
    case 'deleteRange':
      return { ...result, unread: undefined, prevKvs: texts(pairsOf(result)) }
    case 'txn':
      return { ...result, responses: result.responses.map(plain) }
    default:
      return result
  }
}

/** Puts keys, compacts, and makes a large change in both stores: in one at once, and in the other in the smallest steps. */
async function run(
  scope: Parameters<typeof TestStore.open>[0],
  seed: number,
  { keys, rowsPerStep, rounds, looks }: Size,
): Promise<void> {
  const random = new SeededRandom(seed)
  const wholeLeases = new LeasedKeys()
  const slicedLeases = new LeasedKeys()
  const whole = await TestStore.open(scope, { rowsPerStep: 1_000_000, leases: wholeLeases })
  const options = { rowsPerStep, compactionBatchRows: 5 * rowsPerStep, leases: slicedLeases }
  const sliced = await TestStore.open(scope, options)
  for (let round = 0; round < rounds; round++) {
    const leases = random.pick([[0n], [1n], [0n, 1n, 2n]])
    for (let i = 0; i < keys; i++) {
      if (random.chance(0.2)) continue
      const put = putRequest(keyOf(i), String(round), { lease: random.pick(leases) })
      for (const { store } of [whole, sliced]) store.put(put)
    }
    const compactAt = BigInt(random.between(sliced.store.compactedRevision + 1, sliced.store.revision))
    const compactions = [whole, sliced].map(({ store }) => store.compact(compactAt))
    const change = randomChange(random, keys)
    const before = seen(sliced.store)
    const { hash } = await sliced.store.hashKv(0n)

    let steps = change(sliced.store, slicedLeases)
    let next = steps.next()
    for (let count = 1; next.done !== true; count++) {
      sliced.store.checkInvariants()
      if (random.chance(looks)) same(seen(sliced.store), before, `after ${count} steps of round ${round}`)
      if (random.chance(0.1)) await sliced.backend.commit()
      if (random.chance(0.05)) assert.equal((await sliced.store.hashKv(0n)).hash, hash)
      if (random.chance(0.02)) {
        await sliced.crash()
        same(seen(sliced.store), before, `after a crash behind ${count} steps of round ${round}`)
        steps = change(sliced.store, slicedLeases)
      }
      next = steps.next()
    }
    sliced.store.checkInvariants()
    const expected = runToCompletion(change(whole.store, wholeLeases))
    same(plain(next.value), plain(expected), `the result of round ${round}`)
    same(seen(sliced.store), seen(whole.store), `after round ${round}`)
    same(slicedLeases.sorted(), wholeLeases.sorted(), `the leases after round ${round}`)
    await Promise.allSettled(compactions)
  }
  const last = BigInt(sliced.store.revision)
  await Promise.all([whole, sliced].map(({ store }) => store.compact(last)))
  same(dump(sliced.backend), dump(whole.backend), 'the rows')
}

for (const size of sizes) {
  for (const seed of seeds({ ci: 4, local: 3, lowMax: 8 })) {
    const name = `changes of ${size.keys} keys in steps are seen whole or not at all, seed ${seed}`
    void test(name, async (context) => {
      await underSeed(seed, () => run(context, seed, size))
    })
  }
}

for (const { name, leaseOf } of [
  { name: 'one lease', leaseOf: () => 1n },
  { name: 'a few leases, or none', leaseOf: (i) => BigInt(i % 3) },
  { name: 'a lease for each key', leaseOf: (i) => BigInt(i + 1) },
] satisfies { name: string; leaseOf: (i: number) => bigint }[])
  void test(`a large deletion takes its keys from their leases, and no others: ${name}`, async (context) => {
    const leases = new RangeLeasedKeys()
    const opened = await TestStore.open(context, { leases })
    const put = (i: number): unknown => opened.store.put(putRequest(keyOf(i), '', { lease: leaseOf(i) }))
    for (let i = 0; i < 4000; i++) put(i)
    const isKept = (i: number): boolean => i < 200 || i === 1000 || i >= 3500
    const kept = leases.sorted().filter((line) => isKept(Number(line.slice(-4))))
    assert.equal(opened.store.deleteRange(deleteRequest(keyOf(200), keyOf(3500))).deleted, 3300)
    put(1000)
    opened.store.checkInvariants()
    same(leases.sorted(), kept, 'at once')
    leases.keys.clear()
    await opened.reopen()
    same(leases.sorted(), kept, 'after a restart')
  })

for (const seed of seeds({ ci: 4, local: 1, lowMax: 8 })) {
  void test(`a crash leaves all rows of a large deletion or none, seed ${seed}`, async (context) => {
    const random = new SeededRandom(seed)
    const opened = await TestStore.open(context)
    for (let i = 0; i < 10_000; i++) opened.store.put(putRequest(keyOf(i)))
    await opened.backend.commit()
    const before = seen(opened.store)
    opened.store.deleteRange(deleteRequest('k', 'l'))
    opened.store.put(putRequest('k0500', 'again'))
    const after = seen(opened.store)
    await systemClock.sleep(random.below(50))
    await opened.kill()
    const isThere = opened.store.revision === after.revision
    same(seen(opened.store), isThere ? after : before, 'after the crash')
    const { hash } = await opened.store.hashKv(0n)
    const other = await TestStore.open(context, { rowsPerStep: 1_000_000 })
    for (let i = 0; i < 10_000; i++) other.store.put(putRequest(keyOf(i)))
    if (isThere) {
      other.store.deleteRange(deleteRequest('k', 'l'))
      other.store.put(putRequest('k0500', 'again'))
    }
    assert.equal(hash, (await other.store.hashKv(0n)).hash)
  })
}
