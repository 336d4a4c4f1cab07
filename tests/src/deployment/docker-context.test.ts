// Only the long run builds the image.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'

const read = (name: string): string => readFileSync(join(repositoryRoot, name), 'utf8')

void test("the image's build context has every project that the build compiles", () => {
  const ignored = read('.dockerignore').split('\n')
  const { references } = JSON.parse(read('tsconfig.json')) as { references: { path: string }[] }
  const missing = references.filter(({ path }) => ignored.some((name) => `${path}/`.startsWith(`${name}/`)))
  assert.deepEqual(missing, [])
})
