// The application that tests/src/package/runtimes.ts runs with every runtime, bundler and test runner.
/* oxlint-disable import/default, import/no-named-as-default-member -- the types declare no default export, but CommonJS has one */
import assert from 'node:assert/strict'
import whole, { ConflictError, Etcd, Queue, probeEndpoint } from 'etcd-ts'
import diagnostics, { usageOf } from 'etcd-ts/diagnostics'
import required from './required.cjs'

export async function main() {
  assert.equal(whole.Etcd, Etcd)
  assert.equal(required.Etcd, Etcd)
  assert.equal(diagnostics.usageOf, usageOf)
  assert.ok(!('usageOf' in whole))

  const { options, otherCa } = JSON.parse(process.env.SETTINGS)
  await using etcd = new Etcd(options)
  await using watch = etcd.watch('color')
  await watch.ready
  const lease = await etcd.lease(60)
  await etcd.put('color', 'blue', { lease })
  assert.equal((await watch.first()).events[0].value, 'blue')
  await assert.rejects(
    etcd.put('color', 'red', { ifRevision: 0 }),
    (error) => error.constructor === ConflictError && error.name === 'ConflictError',
  )
  await lease.revoke()
  assert.match(lease.signal.reason.message, /was revoked/)
  assert.equal((await etcd.get('color')).value, undefined)

  await using lock = await etcd.lock('lock')
  assert.equal(lock.signal.aborted, false)
  const large = '0123456789'.repeat(100_000)
  await etcd.put('large', large)
  assert.ok((await etcd.get('large')).value === large)

  const queue = new Queue(etcd.at('queue/'))
  const stop = new AbortController()
  await queue.add('task')
  await queue.work((task) => stop.abort(task.value), { signal: stop.signal })
  assert.equal(stop.signal.reason, 'task')
  assert.deepEqual(Object.values(await queue.count()), [0, 0, 0, 0])

  // A call would retry until its timeout.
  const probe = (tls) =>
    probeEndpoint(options.endpoints, { tls: { ...options.tls, ...tls }, signal: lock.signal })
  assert.equal((await probe({ ca: otherCa })).kind, 'unknownCa')
  assert.equal((await probe({ serverName: 'other.example' })).kind, 'wrongHost')
  await using stranger = new Etcd({ ...options, credentials: { username: 'root', password: 'wrong' } })
  await assert.rejects(stranger.get('color'), /authentication failed/)
  console.log('passed')
}
