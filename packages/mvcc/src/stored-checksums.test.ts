// Hashes are derived from the checksums that are stored with the rows.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { crc32c } from '@etcd-ts/platform'
import { TestStore, deleteRequest, putRequest } from './testing/test-store.ts'

void test('HashKV and a compaction give the CRC of the rows, committed or not, of any length', async (t) => {
  const { store, backend } = await TestStore.open(t, { rowsPerStep: 3 })
  for (let i = 0; i < 40; i++) {
    store.put(putRequest(`key ${i % 7}`, 'v'.repeat([0, 300, 2000, 4068, 70_000][i % 5]!)))
    if (i % 6 === 0) store.deleteRange(deleteRequest(`key ${i % 7}`))
    if (i === 30) await backend.commit()
  }
  const crc = crc32c(Buffer.concat([Buffer.from('key'), ...backend.range('key').flat()]))
  assert.equal((await store.hashKv(0n)).hash, crc)
  await store.compact(BigInt(store.revision))
  assert.equal(store.compactionHashes()[0]!.hash, crc)
})

void test('both still notice a changed value whose checksum is intact', async (t) => {
  const { store, backend, path } = await TestStore.open(t, { onFailed() {} })
  store.put(putRequest('key', 'v'.repeat(9000)))
  await backend.commit()
  const bytes = readFileSync(path)
  bytes[bytes.indexOf('v'.repeat(1000)) + 500]! ^= 1
  writeFileSync(path, bytes, { flag: 'r+' })
  await assert.rejects(store.hashKv(0n), /wrong checksum/)
  await assert.rejects(store.compact(2n), /wrong checksum/)
})
