// @tier quick
// The server relies on Node's internals, which any release of Node may change.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'

function versionsIn(file: string, pattern: RegExp): string[] {
  return [...new Set(readFileSync(join(repositoryRoot, file), 'utf8').match(pattern))]
}

void test('the image and the release workflow ship the exact version of Node that CI tests', () => {
  const tested = versionsIn('.ci/run', /(?<=^node_version=).*/gm)
  assert.match(tested.join(), /^\d+\.\d+\.\d+$/)
  assert.deepEqual(versionsIn('Dockerfile', /(?<=^FROM node:)[^-\s]+/gm), tested)
  assert.deepEqual(versionsIn('.github/workflows/release.yml', /(?<=node-version: ).*/g), tested)
})
