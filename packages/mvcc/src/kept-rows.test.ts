// A compaction takes its hash from the checksums of the long rows that it keeps, and does not read their values.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { crc32c } from '@etcd-ts/platform'
import { SeededRandom, type Scope } from '@etcd-ts/testkit'
import { revisionKey } from './rows/revision-key.ts'
import { TestStore, deleteRequest, putOp, putRequest, txnRequest } from './testing/test-store.ts'

function crcOfRows({ backend }: TestStore): number {
  const bytes = Buffer.concat([Buffer.from('key'), ...backend.range('key').flat()])
  return crc32c(bytes)
}

void test('the hash and the kept rows are those of a store that reads every row', async (t) => {
  const random = new SeededRandom(1)
  const stores = [
    await TestStore.open(t, { rowsPerStep: 3 }),
    await TestStore.open(t, { verifiesKeptRows: true }),
  ] as const
  const put = () =>
    putRequest(`key ${random.pick([...Array(60).keys()])}`, 'v'.repeat(random.pick([0, 300, 4068, 9000])))
  for (let round = 0; round < 5; round++) {
    for (let i = 0; i < 80; i++) {
      const puts = [put(), { ...put(), key: Buffer.from(`other ${i % 30}`) }]
      const isDeleted = random.chance(0.2)
      for (const { store, backend } of stores) {
        store.txn(txnRequest(puts.map(putOp)))
        if (isDeleted) store.deleteRange(deleteRequest(Buffer.from(puts[0]!.key).toString()))
        if (i === 70) await backend.commit()
      }
    }
    const whole = crcOfRows(stores[0])
    if (round === 0) assert.equal((await stores[0].store.hashKv(0n)).hash, whole)
    for (const { store } of stores) await store.compact(BigInt(store.revision - 5 * round))
    if (round === 0) assert.equal(stores[0].store.compactionHashes()[0]!.hash, whole)
    assert.deepEqual(stores[0].store.compactionHashes(), stores[1].store.compactionHashes())
    assert.equal(crcOfRows(stores[0]), crcOfRows(stores[1]))
  }
})

/** Changes a byte of the value that consists of `letter`, in a store with an old value "A" and the live ones "B" and "C". */
async function openCorrupt(scope: Scope, letter: string, verifiesKeptRows = false) {
  const opened = await TestStore.open(scope, { cacheBytes: 0, verifiesKeptRows, onFailed() {} })
  for (const [key, value] of ['xA', 'xB', 'yC']) opened.store.put(putRequest(key!, value!.repeat(9000)))
  await opened.backend.commit()
  const hash = crcOfRows(opened)
  const bytes = readFileSync(opened.path)
  bytes[bytes.indexOf(letter.repeat(1000)) + 500]! ^= 1
  writeFileSync(opened.path, bytes, { flag: 'r+' })
  return { store: opened.store, hash }
}

void test('a corrupt value that stays is found by HashKV, and does not change the hash of a compaction', async (t) => {
  const { store, hash } = await openCorrupt(t, 'C')
  await store.compact(4n)
  assert.equal(store.compactionHashes()[0]!.hash, hash)
  await assert.rejects(store.hashKv(0n), /wrong checksum/)
})

void test('a compaction verifies the rows that it removes, and all rows if it is told to', async (t) => {
  await assert.rejects((await openCorrupt(t, 'A')).store.compact(4n), /wrong checksum/)
  await assert.rejects((await openCorrupt(t, 'C', true)).store.compact(4n), /wrong checksum/)
})

for (const isRewritten of [false, true]) {
  void test(`an old row whose revision reads wrong during a compaction is reported, ${isRewritten ? 'although its key is live' : 'and its key stays deleted'}`, async (t) => {
    const opened = await TestStore.open(t, { onFailed() {} })
    const { store, backend, path } = opened
    store.put(putRequest('x', 'v'.repeat(9000)))
    store.deleteRange(deleteRequest('x'))
    store.put(putRequest(isRewritten ? 'x' : 'y'))
    await backend.commit()
    const flip = (from: Uint8Array, to: Uint8Array): void => {
      const bytes = readFileSync(path)
      for (let at; (at = bytes.indexOf(from)) >= 0;) bytes.set(to, at)
      writeFileSync(path, bytes, { flag: 'r+' })
    }
    flip(revisionKey(2), revisionKey(2, 1))
    await store.compact(4n).catch(() => undefined)
    assert.deepEqual(store.compactionHashes(), [])
    await backend.commit()
    flip(revisionKey(2, 1), revisionKey(2))
    await opened.reopen()
    assert.equal(opened.store.keyCount, 1)
  })
}
