import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { repositoryRoot } from '@etcd-ts/testkit'

void test("an embedded member returns the application's own Etcd class, which understands its errors", () => {
  const script = `
    import { Etcd, EtcdError } from 'etcd-ts'
    import { startMember } from 'etcd-ts/server'
    const member = await startMember()
    const etcd = member.client()
    const error = await etcd.put('', '').catch((error) => error)
    console.log(etcd instanceof Etcd, error.constructor === EtcdError, error.reason, error.outcome)
    const watch = etcd.watch('a')
    await watch.ready
    await etcd.put('a', '1')
    console.log((await watch.first()).events[0].value)
    await member.close()`
  const args = ['--input-type=module', '--eval', script]
  const output = execFileSync(process.execPath, args, { cwd: repositoryRoot, encoding: 'utf8' })
  assert.equal(output, 'true true emptyKey failed\n1\n')
})
