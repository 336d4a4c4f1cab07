import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { makeTempDir } from '@etcd-ts/testkit'
import { directoryStore } from './backup-store.ts'
import { Backups } from './backups.ts'

void test('files of one second are in order, whichever version has named them', async (t) => {
  const dir = makeTempDir(t, 'backups')
  const names = ['00Z-9', '00Z-10', '00.900Z-11'].map((end) => `20261220T0415${end}.changes`)
  for (const name of names) writeFileSync(join(dir, name), '')
  const { changes } = await Backups.open(directoryStore(dir))
  assert.deepEqual(
    changes.map(({ name }) => name),
    names,
  )
})
