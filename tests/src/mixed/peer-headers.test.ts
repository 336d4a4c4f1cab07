import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'

const read = (path: string): string => readFileSync(join(repositoryRoot, path), 'utf8')

void test('docs/internals/formats/peer-headers.md has a row for each header that etcd lacks', () => {
  const bundle = read('dist/server.js').replaceAll('\\\n', '').toLowerCase()
  const rows = read('docs/internals/formats/peer-headers.md').match(/(?<=^\| `)x-etcd-ts-[\w-]+/gm)
  assert.deepEqual(rows?.sort(), [...new Set(bundle.match(/\bx-etcd-ts-[\w-]+/g))].sort())
})
