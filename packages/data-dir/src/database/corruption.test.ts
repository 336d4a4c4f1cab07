import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { mvccpb } from '@etcd-ts/api'
import { openLmdbBackend } from '@etcd-ts/backend'
import { rowOfChange } from '@etcd-ts/mvcc'
import { systemClock } from '@etcd-ts/platform'
import { discardCorruptKeys, findCorruption } from './corruption.ts'

void test('every discarded revision is named, however many there are', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'etcd-ts-discard-'))
  t.after(() => rmSync(dir, { recursive: true }))
  const path = join(dir, 'db')
  const backend = openLmdbBackend({ path, clock: systemClock, onWriteFailed: assert.ifError })
  const keys = Array.from({ length: 150 }, (_, i) => `key ${i}`)
  keys.forEach((key, i) => {
    const revision = i + 2
    const pair = { key: Buffer.from(key), value: Buffer.from('sound'), version: 1, lease: 0n }
    const kv = { ...pair, createRevision: revision, modRevision: revision }
    backend.put('key', ...rowOfChange(mvccpb.EventType.PUT, kv, 0))
  })
  await backend.close()
  writeFileSync(path, readFileSync(path, 'latin1').replaceAll('sound', 'round'), 'latin1')

  assert.equal(findCorruption(path).at(-1), '50 more rows are corrupt')
  const named = (await discardCorruptKeys(path)).map((line) => /of the key "(.*)"$/.exec(line)?.[1])
  assert.deepEqual(named, keys)
  assert.deepEqual(findCorruption(path), [])
})
