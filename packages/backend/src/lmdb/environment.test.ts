import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { allDbs } from 'lmdb'
import { systemClock } from '@etcd-ts/platform'
import { openLmdbBackend } from './store.ts'

void test('lmdb-js keeps no database of a closed file', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-ts-environment-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const before = [...allDbs.keys()]
  const path = join(directory, '0000000000abcdef.snap.db')
  await openLmdbBackend({ path, clock: systemClock, onWriteFailed: assert.ifError }).close()
  assert.deepEqual([...allDbs.keys()], before)
})
