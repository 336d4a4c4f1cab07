import assert from 'node:assert/strict'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { systemClock } from '@etcd-ts/platform'
import { BackendError } from '../error.ts'
import { openLmdbBackend } from './store.ts'
import { checkPages } from './check.ts'

const PAGE_BYTES = 4096

void describe('the pages of a data file', () => {
  const folder = mkdtempSync(join(tmpdir(), 'etcd-ts-pages-'))
  const path = join(folder, 'db')
  let whole: Buffer

  before(async () => {
    const backend = openLmdbBackend({
      path,
      clock: systemClock,
      onWriteFailed: (error) => assert.fail(error),
    })
    for (let i = 0; i < 800; i++) {
      backend.put('key', Buffer.from(`key ${i}`), Buffer.alloc(i % 100 === 0 ? 10_000 : 200, i))
      if (i % 200 === 0) await backend.commit()
    }
    for (let i = 0; i < 800; i += 7) backend.delete('key', Buffer.from(`key ${i}`))
    await backend.close()
    whole = readFileSync(path)
  })
  after(() => rmSync(folder, { recursive: true }))

  void test('all are right in a whole file', () => checkPages(path))

  /** The answer for the file with other bytes in one place. */
  function answerWith(bytes: Uint8Array, position: number): string {
    const file = openSync(path, 'r+')
    try {
      writeSync(file, bytes, 0, bytes.length, position)
      checkPages(path)
      return ''
    } catch (error) {
      assert.ok(error instanceof BackendError && error.reason === 'corruptFile', String(error))
      return error.message
    } finally {
      writeSync(file, whole, position, bytes.length, position)
      closeSync(file)
    }
  }

  void test('a page that was overwritten is named', () => {
    const pages = Array.from({ length: whole.length / PAGE_BYTES - 2 }, (_, i) => i + 2)
    const named = pages.filter((page) => {
      const offset = page * PAGE_BYTES
      const answer = answerWith(Buffer.alloc(PAGE_BYTES, 0xee), offset)
      return answer.includes(` page ${page}, at offset ${offset}, `)
    })
    // The others are free, or inside of long values.
    assert.ok(named.length > 30, `${named.length} of ${pages.length}`)
  })

  void test('whatever bit of a header is changed, the answer is yes or no', () => {
    for (let page = 2, at = 0; page < whole.length / PAGE_BYTES; page++, at = (at + 1) % 60) {
      const offset = page * PAGE_BYTES + at
      answerWith(Uint8Array.of(whole[offset]! ^ (1 << (page & 7))), offset)
    }
  })
})
