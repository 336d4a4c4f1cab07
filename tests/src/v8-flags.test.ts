// V8 only complains about a flag that it no longer has, and the member would silently run without it.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'

const program = `require(${JSON.stringify(join(repositoryRoot, 'bin', 'program.js'))})`

/** A hash of V8's flags after `script`. */
function flagsAfter(script: string, ...options: string[]): string {
  const args = [...options, '--print', `${script}; String(require('node:v8').cachedDataVersionTag())`]
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
  assert.equal(stderr, '')
  return stdout
}

void test("V8 accepts a server's flags", () => {
  assert.notEqual(flagsAfter(`${program}.setServerFlags()`), flagsAfter(''))
})

void test('the size of the young generation does not invalidate a code cache', () => {
  assert.equal(flagsAfter(`${program}.forgetHeapFlag()`, '--max-semi-space-size=8'), flagsAfter(''))
})
