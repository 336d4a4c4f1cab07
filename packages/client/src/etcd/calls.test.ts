import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { type ErrorReason, etcdserverpb } from '@etcd-ts/api'
import { failWith, StubMember } from '../testing/stub-member.ts'
import { ConflictError, EtcdError } from './errors.ts'
import { Etcd } from './etcd.ts'
import { everything } from './keys.ts'

const { KVService } = etcdserverpb
const header = { revision: 7 }

/**
 * A client of a member that fails the first attempts with `errors` and then succeeds.
 *
 * @param succeeded whether the member reports that transaction conditions held
 */
async function setUp(
  t: TestContext,
  errors: (ErrorReason | undefined)[],
  succeeded = true,
): Promise<{ readonly etcd: Etcd; readonly attempts: () => number }> {
  let attempts = 0
  const { Put, Txn, Range } = KVService
  const responses = succeeded
    ? [{ response: { case: 'responsePut', value: {} } } as const]
    : [{ response: { case: 'responseRange', value: { kvs: [{ modRevision: 7 }] } } } as const]
  const answers = {
    [Put.path]: Put.response.encode({ header }),
    [Txn.path]: Txn.response.encode({ header, succeeded, responses }),
    [Range.path]: Range.response.encode({ header }),
  }
  const handlers = Object.entries(answers).map(([path, answer]) => {
    const handle = (call: Parameters<typeof failWith>[0]): void => {
      attempts++
      const reason = errors.shift()
      if (reason === undefined) call.respond(answer)
      else failWith(call, reason)
    }
    return [path, handle] as const
  })
  const member = await StubMember.start(t, Object.fromEntries(handlers))
  const etcd = new Etcd(member.endpoint)
  t.after(() => etcd.close())
  return { etcd, attempts: () => attempts }
}

void test('a write with an unknown outcome is not retried', async (t) => {
  const { etcd, attempts } = await setUp(t, ['timeout'])
  await assert.rejects(etcd.put('a', '1'), { reason: 'timeout', outcome: 'unknown' })
  assert.equal(attempts(), 1)
})

void test('a write that was rejected with a transient error is retried', async (t) => {
  const { etcd, attempts } = await setUp(t, ['noLeader', 'proposalDropped', 'tooManyRequests'])
  assert.deepEqual(await etcd.put('a', '1'), { revision: 7 })
  assert.equal(attempts(), 4)
})

void test('a write that invalidates its own condition is retried after an unknown outcome', async (t) => {
  const { etcd, attempts } = await setUp(t, ['timeout', 'stopped'])
  assert.deepEqual(await etcd.put('a', '1', { ifRevision: 0 }), { revision: 7 })
  assert.equal(attempts(), 3)
})

void test('if the condition fails on such a retry, the outcome stays unknown', async (t) => {
  const { etcd } = await setUp(t, ['timeout'], false)
  const put = etcd.put('a', '1', { ifRevision: 3 })
  await assert.rejects(put, { reason: 'timeout', outcome: 'unknown' })
  await assert.rejects(etcd.put('a', '1', { ifRevision: 3 }), { reason: 'conflict', outcome: 'failed' })
})

void test('a transaction that leaves its conditions true is not retried', async (t) => {
  const { etcd, attempts } = await setUp(t, ['timeout'])
  const txn = etcd.txn({ if: [{ key: 'a', exists: true }], do: [{ put: 'b', value: '' }] })
  await assert.rejects(txn, { outcome: 'unknown' })
  assert.equal(attempts(), 1)
})

void test('an unknown outcome persists even if later attempts definitely fail', async (t) => {
  const { etcd } = await setUp(t, ['timeout', 'permissionDenied'])
  await assert.rejects(etcd.put('a', '1', { ifRevision: 0 }), {
    reason: 'permissionDenied',
    outcome: 'unknown',
  })
})

void test('retries stop on timeout, on abort and when the client is closed', async (t) => {
  const errors = Array.from({ length: 1_000 }, () => 'noLeader' as const)
  const { etcd } = await setUp(t, errors)
  // The last attempt may be rejected or time out, depending on the machine's speed.
  await assert.rejects(etcd.put('a', '1', { timeoutMs: 50 }), { name: 'EtcdError' })
  const abort = new AbortController()
  const aborted = etcd.put('a', '1', { signal: abort.signal })
  const closed = etcd.put('a', '1')
  setImmediate(() => abort.abort())
  await assert.rejects(aborted, { reason: 'contextCanceled' })
  await etcd.close()
  await assert.rejects(closed, { reason: 'closed' })
})

void test('a read is retried on the errors that `Client` would report', async (t) => {
  const { etcd, attempts } = await setUp(t, ['tooManyRequests', 'noLeader', 'tooManyRequests'])
  assert.equal((await etcd.get('a')).revision, 0)
  assert.equal(attempts(), 4)
})

void test('a write with an unknown outcome is not sent again after earlier retries', async (t) => {
  const { etcd, attempts } = await setUp(t, ['noLeader', 'timeout'])
  await assert.rejects(etcd.put('a', '1'), { reason: 'timeout', outcome: 'unknown' })
  assert.equal(attempts(), 2)
})

void test('an update or transaction that creates its key is not retried, because the key may have been deleted again', async (t) => {
  const { etcd, attempts } = await setUp(t, [undefined, 'timeout', undefined, 'timeout'])
  const unknown = { reason: 'timeout', outcome: 'unknown' }
  await assert.rejects(
    etcd.update('a', () => '1'),
    unknown,
  )
  await assert.rejects(
    etcd.transact(async (tx) => tx.put('a', (await tx.get('a')).value ?? '1')),
    unknown,
  )
  assert.equal(attempts(), 4)
})

void test("instanceof matches errors from another copy of the client, but not other libraries' errors", async () => {
  const copy = (await import(new URL('errors.ts?copy', import.meta.url).href)) as {
    readonly EtcdError: typeof EtcdError
  }
  assert.notEqual(copy.EtcdError, EtcdError)
  assert.ok(new copy.EtcdError('lost', '') instanceof EtcdError)
  assert.ok(!(new copy.EtcdError('lost', '') instanceof ConflictError))
  assert.ok(!(Object.assign(new Error(), { reason: 'declined', outcome: 'failed' }) instanceof EtcdError))
})

void test('a serializable list continues at a member that is behind its first page', async (t) => {
  const { Range } = KVService
  const member = await StubMember.start(t, {
    [Range.path]: (call, bytes) => {
      const { revision, serializable } = Range.request.decode(bytes)
      if (revision > 0n && serializable) return failWith(call, 'futureRevision')
      const kvs = [{ key: Buffer.from(revision > 0n ? 'b' : 'a') }]
      call.respond(Range.response.encode({ header, kvs, more: revision === 0n }))
    },
  })
  const etcd = new Etcd(member.endpoint)
  t.after(() => etcd.close())
  const entries = await etcd.list(everything, { serializable: true }).all()
  assert.deepEqual(
    entries.map(({ key }) => key),
    ['a', 'b'],
  )
  // A revision that the caller has chosen may really be in the future.
  await assert.rejects(etcd.list(everything, { serializable: true, revision: 9 }).all(), {
    reason: 'futureRevision',
  })
})
