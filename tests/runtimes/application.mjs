// The application that tests/src/package/runtimes.ts runs with every runtime, bundler and test runner.
import assert from 'node:assert/strict'
import whole, { ConflictError, Etcd, usageOf as formerUsageOf } from 'etcd-ts'
import { usageOf } from 'etcd-ts/diagnostics'
import required from './required.cjs'

export async function main() {
  assert.equal(whole.Etcd, Etcd)
  assert.equal(required.Etcd, Etcd)
  assert.equal(usageOf, formerUsageOf)

  const { options, otherCa } = JSON.parse(process.env.SETTINGS)
  await using etcd = new Etcd(options)
  await using watch = etcd.watch('color')
  await watch.ready
  const lease = await etcd.lease(60)
  await etcd.put('color', 'blue', { lease })
  assert.equal((await watch.first()).events[0].value, 'blue')
  await assert.rejects(etcd.put('color', 'red', { ifRevision: 0 }), (error) => error.constructor === ConflictError)
  await lease.revoke()
  assert.match(lease.signal.reason.message, /was revoked/)
  assert.equal((await etcd.get('color')).value, undefined)

  await using lock = await etcd.lock('lock')
  assert.equal(lock.signal.aborted, false)
  const large = '0123456789'.repeat(100_000)
  await etcd.put('large', large)
  assert.ok((await etcd.get('large')).value === large)

  const rejects = async (change, message) => {
    await using wrong = new Etcd({ ...options, ...change })
    await assert.rejects(wrong.get('color'), message)
  }
  await Promise.all([
    rejects({ tls: { ...options.tls, ca: otherCa } }, /unknown authority/),
    rejects({ tls: { ...options.tls, serverName: 'other.example' } }, /not other\.example/),
    rejects({ credentials: { username: 'root', password: 'wrong' } }, /authentication failed/),
  ])
  console.log('passed')
}
