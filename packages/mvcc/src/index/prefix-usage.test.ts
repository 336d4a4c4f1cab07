import assert from 'node:assert/strict'
import { test } from 'node:test'
import { mvccpb } from '@etcd-ts/api'
import { rowBytes } from '@etcd-ts/backend'
import { SeededRandom, fromBytes, seeds } from '@etcd-ts/testkit'
import { isTombstoneKey } from '../rows/revision-key.ts'
import { TestStore, bytes, carry, deleteRequest, putRequest } from '../testing/test-store.ts'
import type { PrefixRule } from './prefix-rules.ts'
import { DIRECTORIES_MAX } from './prefix-usage.ts'

const rulesOf = (...patterns: string[]): PrefixRule[] =>
  patterns.map((pattern) => ({
    prefix: bytes(pattern.replace(/\*\/$/, '')),
    isPerDirectory: pattern.endsWith('*/'),
    limitBytes: 1000,
  }))

const sumsOf = ({ store }: TestStore): Map<string, number> =>
  new Map(store.prefixAccounts().flatMap(({ name, bytes }) => (bytes === 0 ? [] : [[name, bytes]])))

for (const [key, patterns, name] of [
  ['/t/a/k', ['/t/'], '/t/'],
  ['/t', ['/t/'], undefined],
  ['/t/a/b/k', ['/t/*/'], '/t/a/'],
  ['/t/k', ['/t/*/'], undefined],
  ['/t/k', ['/t/*/', '/t/'], '/t/'],
  ['/t/a/k', ['/t/*/', '/t/'], '/t/a/'],
  ['/t/large/k', ['/t/*/', '/t/la'], '/t/la'],
  ['/t/a/b/k', ['/t/*/', '/t/a/b'], '/t/a/b'],
  ['/t/a/k', ['/t/*/', '/t/a/*/'], '/t/a/'],
  ['/t/z/k', ['/', '/t/a/', '/t/b/', '/u/'], '/'],
  ['app/k', ['*/'], 'app/'],
  ['/t/\xff\n/k', ['/t/*/'], '/t/\xff\n/'],
  [`/t/${'d'.repeat(600)}/k`, ['/t/*/'], '/t/*/'],
] as const)
  test(`under ${patterns.join(' and ')}, ${JSON.stringify(key.slice(0, 12))} counts against ${JSON.stringify(name)}`, async (t) => {
    const { store } = await TestStore.open(t, { prefixRules: rulesOf(...patterns) })
    assert.equal(store.prefixCostOf(putRequest(key))?.account.name, name)
  })

test('a rule that names a directory wins over the one for all directories', async (t) => {
  const prefixRules = rulesOf('/t/a/', '/t/*/')
  const { store } = await TestStore.open(t, { prefixRules })
  assert.equal(store.prefixCostOf(putRequest('/t/a/k'))?.account.rule, prefixRules[0])
})

test('directories whose names have the same hash keep separate accounts', async (t) => {
  const { store } = await TestStore.open(t, { prefixRules: rulesOf('/t/*/', '/u/*/') })
  const names = ['/t/Aa/', '/t/BB/', '/u/BB/']
  for (const name of names) store.put(putRequest(`${name}k`))
  for (const name of names) assert.equal(store.prefixCostOf(putRequest(`${name}k`))?.account.name, name)
})

test('a directory that was emptied gets a new account', async (t) => {
  const { store } = await TestStore.open(t, { prefixRules: rulesOf('/t/*/') })
  for (const key of ['/t/a/1', '/t/a/2']) store.put(putRequest(key))
  for (const key of ['/t/a/1', '/t/a/2']) store.deleteRange(deleteRequest(key))
  await store.compact(BigInt(store.put(putRequest('other')).revision))
  assert.equal(store.prefixAccount('/t/a/'), undefined)
  store.put(putRequest('/t/a/1'))
  assert.ok(store.prefixAccount('/t/a/')!.bytes > 0)
})

/** Sums the rows of the backend by the longest match, which it finds by trying every rule. */
function recount({ backend }: TestStore, patterns: readonly string[]): Map<string, number> {
  const [sums, seen] = [new Map<string, number>(), new Set<string>()]
  const lengthOf = (pattern: string): number => pattern.length - (pattern.endsWith('*/') ? 1.5 : 0)
  const longestFirst = patterns.toSorted((a, b) => lengthOf(b) - lengthOf(a))
  const row = backend.allRows('key')
  while (row.next()) {
    const key = fromBytes(mvccpb.KeyValue.decode(row.bytes.subarray(row.valueAt, row.end)).key)
    if (!seen.has(key) && isTombstoneKey(row.bytes.subarray(row.keyAt, row.valueAt))) continue
    seen.add(key)
    const matches = longestFirst.map((pattern) => new RegExp(`^${pattern.replace('*', '[^/]*')}`).exec(key))
    const name = matches.find((match) => match !== null)?.[0] ?? ''
    if (name !== '')
      sums.set(name, (sums.get(name) ?? 0) + rowBytes(row.valueAt - row.keyAt, row.end - row.valueAt))
  }
  row.close()
  return sums
}

for (const seed of seeds({ local: 2, ci: 4 }))
  test(`the sums equal a recount of the rows after compactions, crashes and snapshots (seed ${seed})`, async (t) => {
    const random = new SeededRandom(seed)
    const word = (length: number): string =>
      Array.from({ length }, () => random.pick(['a', 'b', '/', '/'])).join('')
    const patterns = [
      ...new Set(Array.from({ length: 6 }, () => word(1 + random.below(3)) + random.pick(['', '/*/']))),
    ]
    const open = (): Promise<TestStore> => TestStore.open(t, { prefixRules: rulesOf(...patterns) })
    let test = await open()
    for (let round = 0; round < 12; round++) {
      const { store } = test
      for (let i = 0; i < 400; i++) {
        const key = word(1 + random.below(8))
        if (i % 150 === 149) store.deleteRange(deleteRequest(word(1), 'c'))
        else if (random.below(5) === 0) store.deleteRange(deleteRequest(key))
        else store.put(putRequest(key, 'v'.repeat(random.below(200))))
      }
      if (random.below(2) === 0) store.deleteRange(deleteRequest('/', 'b'))
      await store.compact(BigInt(store.revision - random.pick([0, 0, 100])))
      const next = random.pick(['continue', 'crash', 'snapshot'])
      if (next === 'crash') await test.crash()
      else if (next === 'snapshot') {
        const receiver = await open()
        await receiver.store.install(await carry(test.backend, receiver))
        test = receiver
      }
      test.store.checkInvariants()
      assert.deepEqual(sumsOf(test), recount(test, patterns))
    }
  })

test('further directories share an account, and one that is emptied makes room for another', async (t) => {
  const test = await TestStore.open(t, { prefixRules: rulesOf('/t/*/') })
  const { store } = test
  const nameOf = (key: string): string | undefined => store.prefixCostOf(putRequest(key))?.account.name
  for (let i = 0; i < DIRECTORIES_MAX; i++) store.put(putRequest(`/t/${i}/k`))
  store.put(putRequest('/t/late/k'))
  assert.deepEqual(['/t/0/new', '/t/late/new'].map(nameOf), ['/t/0/', '/t/*/'])
  store.deleteRange(deleteRequest('/t/0/k'))
  store.put(putRequest('other'))
  await store.compact(BigInt(store.revision))
  store.put(putRequest('/t/late/new'))
  assert.deepEqual(['/t/0/k', '/t/late/k', '/t/late/new'].map(nameOf), ['/t/*/', '/t/*/', '/t/late/'])
  store.checkInvariants()
})
