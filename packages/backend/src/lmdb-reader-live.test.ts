// Reading a data file while a member commits to it, or replaces it.
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { LmdbFile } from './lmdb-open.ts'
import { openDataFile } from './lmdb-reader.ts'

function directory(t: TestContext): string {
  const dir = mkdtempSync(join(tmpdir(), 'etcd-ts-live-'))
  t.after(() => rmSync(dir, { recursive: true }))
  return dir
}

/** Commits the rows `[from, to)` in another process. */
function commitRows(path: string, from: number, to: number): void {
  const script = `
    import { systemClock } from '${import.meta.resolve('@etcd-ts/platform')}'
    import { openLmdbBackend } from '${import.meta.resolve('./lmdb-store.js')}'
    const backend = openLmdbBackend({ path: process.argv[1], clock: systemClock, isSynced: false })
    for (let i = ${from}; i < ${to}; i++) backend.put('key', Buffer.from('k' + i), Buffer.alloc(200))
    await backend.close()`
  execFileSync(process.execPath, ['--input-type=module', '-e', script, path])
}

function countScanned(file: Pick<LmdbFile, 'scan'>): number {
  let rows = 0
  file.scan('key', new Uint8Array(0), undefined, () => ++rows > 0)
  return rows
}

void test('a scan finds every row that allRows has found before it', async (t) => {
  const path = join(directory(t), 'db')
  commitRows(path, 0, 10)
  const file = openDataFile(path)
  try {
    commitRows(path, 10, 20)
    let rows = 0
    const cursor = file.allRows('key')
    while (cursor.next()) rows++
    cursor.close()
    await new Promise((resolve) => setTimeout(resolve, 10))
    assert.equal(countScanned(file), rows)
  } finally {
    await file.close()
  }
})

void test('a file that is replaced while it is being opened is not reported as corrupt', async (t) => {
  const dir = directory(t)
  const [path, copy] = [join(dir, 'db'), join(dir, 'copy')]
  commitRows(path, 0, 500)
  commitRows(path, 0, 500)
  commitRows(copy, 0, 500)
  const verify = (): void => renameSync(copy, path)
  const file = new LmdbFile(path, { readOnly: true, mapBytes: 1 << 26, verify })
  try {
    assert.equal(countScanned(file), 500)
  } finally {
    await file.close()
  }
})
