// Only the long run builds the image.
import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join, matchesGlob } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'

const read = (name: string): string => readFileSync(join(repositoryRoot, name), 'utf8')

void test("the image's build context has every file that the build has read", () => {
  const ignored = read('.dockerignore').trim().split('\n')
  const inputs = globSync('dist/state/*.json', { cwd: repositoryRoot })
    .flatMap((path) => (JSON.parse(read(path)) as { inputs: string[] }).inputs)
    // The image installs and builds these itself.
    .filter((path) => !/^(node_modules|dist)\//.test(path))
  assert.ok(inputs.includes('packages/server/src/index.ts'))
  const missing = inputs.filter((path) => ignored.some((name) => matchesGlob(path, `${name}{,/**}`)))
  assert.deepEqual(missing, [])
})
