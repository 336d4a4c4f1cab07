import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Server } from 'node:net'
import { test, type TestContext } from 'node:test'
import { createServer as createTlsServer } from 'node:tls'
import { isDeepStrictEqual } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { Code } from '@etcd-ts/grpc'
import { SimClock } from '@etcd-ts/platform'
import { Barrier } from '../recipes/barrier.ts'
import { Queue } from '../recipes/queue/queue.ts'
import { Semaphore } from '../recipes/semaphore.ts'
import { StubMember } from '../testing/stub-member.ts'
import { EtcdError } from './errors.ts'
import { Etcd } from './etcd.ts'
import { everything } from './keys.ts'

async function listen(t: TestContext, server: Server): Promise<string> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  t.after(() => server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

async function failureOf(call: Promise<unknown>): Promise<EtcdError> {
  const error = await call.catch((error: unknown) => error)
  assert.ok(error instanceof EtcdError)
  return error
}

void test('every kind of call says why each endpoint is unavailable', async (t) => {
  const [cert, key] = ['crt', 'key'].map((end) =>
    readFileSync(new URL(`../../testdata/server.${end}`, import.meta.url)),
  )
  const secure = await listen(t, createTlsServer({ cert, key, ALPNProtocols: ['h2'] }))
  const plain = (await StubMember.start(t, {})).endpoint
  const unavailable = [
    { endpoint: 'unix://missing.sock', kind: 'refused' },
    { endpoint: secure, kind: 'tlsRequired' },
    { endpoint: `https://${secure}`, kind: 'unknownCa' },
    { endpoint: `https://${plain}`, kind: 'tlsUnsupported' },
    {
      endpoint: await listen(
        t,
        createServer((socket) => socket.on('error', () => undefined).resume()),
      ),
      kind: 'silent',
    },
  ]
  const etcd = new Etcd(unavailable.map(({ endpoint }) => endpoint))
  t.after(() => etcd.close())
  const kindsOf = (error: EtcdError): unknown =>
    error.unavailable.map(({ endpoint, kind }) => ({ endpoint, kind }))
  const limits = { timeoutMs: 20 }
  while (!isDeepStrictEqual(kindsOf(await failureOf(etcd.get('a', limits))), unavailable))
    t.signal.throwIfAborted()

  const calls = [
    etcd.get('a', limits),
    etcd.put('a', '1', limits),
    etcd.lease(10, limits),
    etcd.lock('a', limits),
    etcd.campaign('a', 'me', limits),
    etcd.live(everything, limits),
    etcd.within(limits, (signal) => etcd.watch('a', { signal }).next()),
    new Queue(etcd.at('q/')).take(limits),
    new Semaphore(etcd.at('s/'), 1).acquire(limits),
    new Barrier(etcd.at('b/'), 1).wait(limits),
  ]
  for (const error of await Promise.all(calls.map(failureOf))) {
    assert.deepEqual(
      [error.reason, error.code, error.outcome],
      ['unavailable', Code.DeadlineExceeded, 'failed'],
    )
    for (const { endpoint } of unavailable) assert.ok(error.message.includes(`${endpoint} (`), error.message)
  }
})

void test('a timeout keeps its reason while some endpoint is available', async (t) => {
  const { Range } = etcdserverpb.KVService
  const member = await StubMember.start(t, { [Range.path]: (call) => call.respond(new Uint8Array()) })
  const etcd = new Etcd({ endpoints: [member.endpoint, 'unix://missing.sock'], timeoutMs: Infinity })
  t.after(() => etcd.close())
  await etcd.count()
  const wait = (signal: AbortSignal): Promise<void> =>
    once(signal, 'abort').then(() => signal.throwIfAborted())
  let error: EtcdError
  do error = await failureOf(etcd.within({ timeoutMs: 1 }, wait))
  while (error.unavailable[0]?.kind !== 'refused')
  assert.equal(error.reason, 'contextDeadlineExceeded')
  assert.match(error.message, /unavailable: unix:\/\/missing.sock \(nothing is listening/)
})

void test('calls that wait for an endpoint without a timeout log one warning', async (t) => {
  const warn = t.mock.method(console, 'warn', () => undefined)
  const clock = new SimClock()
  const etcd = new Etcd({ endpoints: 'unix://missing.sock', clock, dialTimeoutMs: Infinity })
  t.after(() => etcd.close())
  etcd.watch('a')
  etcd.get('a', { timeoutMs: Infinity }).catch(() => undefined)
  await clock.advance(30_000)
  assert.equal(warn.mock.callCount(), 1)
  assert.match(String(warn.mock.calls[0]!.arguments[0]), /waiting for an endpoint: unix:\/\/missing.sock \(/)
})
