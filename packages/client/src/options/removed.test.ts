import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Transport } from '@etcd-ts/grpc/call'
import { Client, Etcd, probeEndpoint, Topic, TransportClient } from '../index.ts'
import * as web from '../web.ts'

const transport: Transport = {
  unary: () => assert.fail('no request is expected'),
  stream: () => assert.fail('no stream is expected'),
}
const endpoints = ['https://127.0.0.1:1']
const signal = AbortSignal.abort()

/** Passes options as untyped JavaScript does. */
const untyped = (options: object): never => options as never

type Call = (options: object) => unknown
const nodeClients: Record<string, Call> = {
  Etcd: (options) => new Etcd(untyped({ endpoints, ...options })),
  'Client.create': (options) => Client.create(untyped({ endpoints, ...options })),
  'Client.connect': (options) => Client.connect(untyped({ endpoints, ...options })),
}
const transportClient: Call = (options) => new TransportClient({ transport, ...options })
const withCredentials: Record<string, Call> = {
  ...nodeClients,
  'web Etcd': (options) => new web.Etcd(untyped({ endpoints, ...options })),
  'web Client': (options) => web.Client.create({ endpoints, ...options }),
  TransportClient: transportClient,
}
const withTls: Record<string, Call> = {
  ...nodeClients,
  probeEndpoint: (options) => probeEndpoint(endpoints[0]!, { signal, ...options }),
}
const client = new TransportClient({ transport })

class ReloadedTls {
  get authorities() {
    return 'pem'
  }
}

class ReadOptions {
  readonly reader = 'mailer'
}

for (const { calls, given, error } of [
  {
    calls: withTls,
    given: [
      { tls: { authorities: 'pem' } },
      { tls: { authorities: 'pem', ca: 'pem' } },
      { tls: new ReloadedTls() },
    ],
    error: '"authorities" in tls was removed; use "ca" instead',
  },
  {
    calls: withTls,
    given: [{ tls: { certificate: 'pem', key: 'pem' } }, { tls: { certificate: 'pem', cert: 'pem' } }],
    error: '"certificate" in tls was removed; use "cert" instead',
  },
  {
    calls: withCredentials,
    given: [
      { credentials: { name: 'a', password: 'b' } },
      { credentials: { name: 'a', username: 'c', password: 'b' } },
    ],
    error: '"name" in credentials was removed; use "username" instead',
  },
  {
    calls: { TransportClient: transportClient },
    given: [{ chance: { below: () => 0 } }],
    error: `"chance" in the client's options was removed; use "random" instead`,
  },
  {
    calls: { keepAlive: (options: object) => client.lease.keepAlive(1n, options) },
    given: [{ patienceMs: 0 }, { patienceMs: 1, retryTimeoutMs: 1 }],
    error: '"patienceMs" in the options of keepAlive was removed; use "retryTimeoutMs" instead',
  },
  {
    calls: { 'Topic.read': (options: object) => new Topic(new Etcd(client)).read(options).next() },
    given: [{ reader: 'mailer' }, { reader: 'mailer', signal }, new ReadOptions()],
    error: '"reader" in the options of read was removed; use "consumer" instead',
  },
])
  for (const [name, call] of Object.entries<Call>(calls))
    void test(`${name}: ${error}`, async () => {
      for (const options of given)
        await assert.rejects(async () => call(options), { name: 'TypeError', message: error })
    })

void test('a removed name is ignored if it has no value, or where it never was an option', async () => {
  await new Etcd(
    untyped({ endpoints, name: 'app', tls: { authorities: undefined, certificate: null } }),
  ).close()
})
