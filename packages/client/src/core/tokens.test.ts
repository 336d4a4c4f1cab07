import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { type ErrorReason, errorTable, etcdserverpb } from '@etcd-ts/api'
import type { StreamCall } from '@etcd-ts/grpc'
import { SimClock } from '@etcd-ts/platform'
import { Client } from './client.ts'
import type { Credentials } from './tokens.ts'
import { Etcd } from '../etcd/etcd.ts'
import { failWith, type Handler, StubMember } from '../testing/stub-member.ts'
import { StubWatches } from '../testing/stub-watch.ts'

const { AuthService, KVService, LeaseService } = etcdserverpb
const root = { username: 'root', password: 'pw' }
const key = Buffer.from('k')

/** A client whose token has expired. Its next authentications fail with `failures`, and then yield the token `new`. */
async function setUp(
  t: TestContext,
  failures: ErrorReason[],
  credentials: Credentials = root,
): Promise<{ client: Client; streams: StubWatches }> {
  let token = 'old'
  const authenticate: Handler = (call) => {
    const failure = token === 'old' ? undefined : failures.shift()
    if (failure !== undefined) return failWith(call, failure)
    call.respond(AuthService.Authenticate.response.encode({ token }))
    token = 'new'
  }
  const guarded =
    (response: Uint8Array): Handler =>
    (call) =>
      call.metadata.get('token') === 'new' ? call.respond(response) : failWith(call, 'invalidAuthToken')
  const { LeaseKeepAlive } = LeaseService
  const keepAlive = (call: StreamCall): void => {
    const { code, text } = errorTable.invalidAuthToken
    if (call.metadata.get('token') !== 'new') return call.end({ code, message: text })
    call.onMessage = () => call.write(LeaseKeepAlive.response.encode({ ID: 1n, TTL: 60n }))
  }
  const streams = new StubWatches()
  const header = { revision: 7 }
  const member = await StubMember.start(
    t,
    {
      [AuthService.Authenticate.path]: authenticate,
      [KVService.Put.path]: guarded(KVService.Put.response.encode({ header })),
      [KVService.Range.path]: guarded(
        KVService.Range.response.encode({ header, kvs: [{ key, value: key }] }),
      ),
    },
    { ...streams.handlers, [LeaseKeepAlive.path]: keepAlive },
  )
  const client = await Client.connect({ endpoints: [member.endpoint], credentials, dialTimeoutMs: Infinity })
  t.after(() => client.close())
  return { client, streams }
}

async function rejectToken(streams: StubWatches): Promise<void> {
  const stream = await streams.next()
  await stream.creation()
  stream.send({ watchId: -1n, created: true, canceled: true, cancelReason: errorTable.invalidAuthToken.text })
}

void test('a watch outlasts a failed authentication', async (t) => {
  const { client, streams } = await setUp(t, ['leaderChanged', 'contextDeadlineExceeded'])
  const watcher = client.watch({ key })
  await rejectToken(streams)
  const stream = await Promise.race([streams.next(), watcher.next().then(() => assert.fail('no events'))])
  assert.equal(stream.call.metadata.get('token'), 'new')
})

void test('a watch ends when the password is refused', async (t) => {
  const { client, streams } = await setUp(t, ['authFailed'])
  const watcher = client.watch({ key })
  await rejectToken(streams)
  await assert.rejects(watcher.next(), { reason: 'authFailed' })
})

void test('a lease outlasts a failed authentication', async (t) => {
  const { client } = await setUp(t, ['noLeader'])
  assert.equal((await client.lease.keepAliveOnce(1n)).TTL, 60n)
})

void test('a write is sent after a failed authentication', async (t) => {
  const etcd = new Etcd((await setUp(t, ['timeout'])).client)
  assert.equal((await etcd.put('k', 'v', { timeoutMs: Infinity })).revision, 7)
})

void test('an observer of leaders outlasts a failed authentication', async (t) => {
  const etcd = new Etcd((await setUp(t, ['proposalDropped'])).client)
  const first = await etcd.leaders('k')[Symbol.asyncIterator]().next()
  assert.equal(first.done, false)
})

void test('calls wait for their first token until their own timeout, and warn if they have none', async (t) => {
  const warn = t.mock.method(console, 'warn', () => undefined)
  const clock = new SimClock()
  const etcd = new Etcd({ endpoints: 'unix://missing.sock', clock, credentials: root })
  t.after(() => etcd.close())
  const ended: string[] = []
  const put = etcd.put('a', '1', { timeoutMs: 20_000 })
  put.catch(() => ended.push('put'))
  etcd
    .watch('a')
    .next()
    .catch(() => ended.push('watch'))
  await clock.advance(19_000)
  assert.deepEqual(ended, [])
  await clock.advance(11_000)
  await assert.rejects(put, { reason: 'unavailable', outcome: 'failed' })
  assert.deepEqual(ended, ['put'])
  assert.equal(warn.mock.callCount(), 1)
})

test('an undefined token counts as none, so the password is used', async (t) => {
  const fromEnvironment = { ...root, token: undefined }
  const { client } = await setUp(t, [], fromEnvironment)
  assert.equal((await client.kv.put({ key })).header?.revision, 7)
})
