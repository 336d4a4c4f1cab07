// @tier ci
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { systemClock } from '@etcd-ts/platform'
import { checkPages } from './check.ts'
import { LmdbFile } from './open.ts'
import { openLmdbBackend } from './store.ts'

const ROWS = 24_000
const keyOf = (i: number): Buffer => Buffer.from(String(1e8 + i))

void test('a long free list that is dropped and loaded again loses no page, and hands out none twice', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-ts-free-list-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const path = join(directory, 'db')
  const backend = openLmdbBackend({ path, clock: systemClock, isSynced: false, onWriteFailed: assert.fail })
  const page = Buffer.alloc(3000)
  let next = 0
  while (next < ROWS) backend.put('key', keyOf(next++), page)
  await backend.commit()
  let removed = 0
  for (let i = 0; i < ROWS; i += 2) {
    backend.delete('key', keyOf(i))
    if (++removed % 300 === 0) await backend.commit()
  }
  await backend.commit()
  const sizeBefore = backend.size()

  for (let added = 1; added <= removed; added++) {
    backend.put('key', keyOf(next++), page)
    // It fits in no gap, so the whole list is loaded.
    if (added % 1000 === 1) backend.put('key', keyOf(next++), Buffer.alloc(100_000))
    if (added % 200 === 0) await backend.commit()
  }
  await backend.commit()
  const grownBytes = backend.size() - sizeBefore
  await backend.close()
  checkPages(path)
  assert.ok(grownBytes < sizeBefore / 40, `the file has grown by ${grownBytes} bytes`)
})

void test('a commit to a file with an empty free list may free more pages than one entry holds', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-ts-free-list-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const open = (path: string) =>
    openLmdbBackend({ path, clock: systemClock, isSynced: false, onWriteFailed: assert.fail })
  const [original, compacted] = [join(directory, 'original'), join(directory, 'compacted')]
  const filled = open(original)
  for (let i = 0; i < ROWS; i++) filled.put('key', keyOf(i), Buffer.alloc(900))
  await filled.close()
  // LMDB's compacting copy, with which etcd-ts 0.1.0 defragmented, has no free pages.
  const file = new LmdbFile(original, { mapBytes: 2 ** 30 })
  await file.root.backup(compacted, true)
  await file.close()

  const backend = open(compacted)
  for (let i = 0; i < ROWS; i += 2) backend.delete('key', keyOf(i))
  await backend.close()
  checkPages(compacted)
  const reopened = open(compacted)
  const wrong = Array.from({ length: ROWS }, (_, i) => i).filter(
    (i) => (reopened.peek('key', keyOf(i)) === undefined) !== (i % 2 === 0),
  )
  await reopened.close()
  assert.deepEqual(wrong, [])
})
