// V8 only complains about a flag that it no longer has, and the member would silently run without it.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'

for (const name of ['forgetHeapFlag', 'setServerFlags'])
  void test(`V8 accepts the flags of ${name}, and they change its configuration`, () => {
    const script = `
      const { cachedDataVersionTag } = require('node:v8')
      const before = cachedDataVersionTag()
      require(${JSON.stringify(join(repositoryRoot, 'bin', 'program.js'))}).${name}()
      console.log(cachedDataVersionTag() !== before)`
    const args = ['--max-semi-space-size=8', '--eval', script]
    const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' })
    assert.deepEqual({ stdout, stderr }, { stdout: 'true\n', stderr: '' })
  })
