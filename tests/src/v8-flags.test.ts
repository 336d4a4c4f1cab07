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

void test("V8 has each of a server's flags, with the default that is restored at the exit", () => {
  const spy = `const v8 = require('node:v8'), set = v8.setFlagsFromString
    v8.setFlagsFromString = (flag) => (set(flag), v8.isExiting && console.log(flag))
    ${program}.setServerFlags()
    v8.isExiting = true
    process.emit('exit', 0)`
  const [, tag, ...defaults] = flagsAfter(spy).split('\n').toReversed()
  assert.equal(`${tag}\n`, flagsAfter(''))
  assert.ok(defaults.length >= 2)
  const options = spawnSync(process.execPath, ['--v8-options'], { encoding: 'utf8' }).stdout
  for (const flag of defaults) assert.ok(options.includes(`default: ${flag}\n`), flag)
})

void test('the size of the young generation does not invalidate a code cache', () => {
  assert.equal(flagsAfter(`${program}.forgetHeapFlag()`, '--max-semi-space-size=8'), flagsAfter(''))
})
