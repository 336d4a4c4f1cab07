import assert from 'node:assert/strict'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { type TestContext, test } from 'node:test'
import { ApiError, type etcdserverpb, leasepb } from '@etcd-ts/api'
import { Scheduler, runToCompletion, systemClock } from '@etcd-ts/platform'
import { freeAfter } from '@etcd-ts/testkit'
import type { TimeToLive } from '../../state-machine/lease/leader-leases.ts'
import { decodeTimeToLive } from '../../state-machine/lease/time-to-live-codec.ts'
import { type LeaseEndpointsParts, serveLease } from './lease-endpoints.ts'
import { systemPeerHttp } from './system-peer-http.ts'

// The requests and responses were recorded from etcd with curl.
const LEASE = 0x390da22f317f4c05n
const LEASE_BYTES = '088598fd8bf3c5e88639'
const renewal = Buffer.from(LEASE_BYTES, 'hex')
const question = Buffer.from(`0a0c${LEASE_BYTES}1001`, 'hex')

type Answer = [status: number, type: string | undefined, body: string]

async function serve(
  context: TestContext,
  leases: Partial<LeaseEndpointsParts['leaderLeases']>,
): Promise<(path: string, body: Uint8Array, method?: string) => Promise<Answer>> {
  const parts = {
    leaderLeases: {
      renew: () => assert.fail(),
      renewMany: () => assert.fail(),
      timeToLive: () => assert.fail(),
      ...leases,
    },
    clock: systemClock,
    requestTimeoutMs: 7000,
    scheduler: new Scheduler(systemClock),
  }
  const server = createServer((request, response) => {
    void serveLease(parts, request.url ?? '', request, response)
  })
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve)
  })
  freeAfter(context, () => {
    server.closeAllConnections()
    server.close()
  })
  const { port } = server.address() as AddressInfo
  const http = systemPeerHttp(undefined)
  return async (path, body, method = 'POST') => {
    const response = await http.request({
      url: `http://127.0.0.1:${port}${path}`,
      method,
      body,
      timeoutMs: 60_000,
    })
    const type = response.headers['content-type']
    const isText = type?.startsWith('text') === true
    return [response.status, type, response.body.toString(isText ? 'utf8' : 'hex')]
  }
}

const TEXT = 'text/plain; charset=utf-8'
const PROTOBUF = 'application/protobuf'

void test('a renewal returns the TTL', async (context) => {
  const renewed: bigint[] = []
  const ask = await serve(context, {
    renew: (leaseId, waiter) => {
      renewed.push(leaseId)
      waiter.renewed(60)
    },
  })
  assert.deepEqual(await ask('/leases', renewal), [200, PROTOBUF, '108598fd8bf3c5e88639183c'])
  assert.deepEqual(renewed, [LEASE])
})

void test('a batch of renewals returns the TTLs in order', async (context) => {
  const ask = await serve(context, {
    renewMany: (leaseIds) => Promise.resolve(leaseIds.map((leaseId) => Number(leaseId) - 2)),
  })
  const leases = Buffer.from('0a0208010a0208020a020805', 'hex')
  const answer = `0a0d080110${'ff'.repeat(9)}010a0208020a0408051003`
  assert.deepEqual(await ask('/leases/renewals', leases), [200, PROTOBUF, answer])
  const wrong: Answer = [400, TEXT, 'error unmarshalling request\n']
  assert.deepEqual(await ask('/leases/renewals', Buffer.from([0x0a, 0xff])), wrong)
})

void test('an unknown lease is not found', async (context) => {
  const ask = await serve(context, {
    renew: (_, waiter) => waiter.renewed(0),
    timeToLive: () => Promise.resolve(undefined),
  })
  const notFound: Answer = [404, TEXT, 'lease not found\n']
  assert.deepEqual(await ask('/leases', renewal), notFound)
  assert.deepEqual(await ask('/leases', Buffer.alloc(0)), notFound)
  assert.deepEqual(await ask('/leases/internal', question), notFound)
})

void test('a TimeToLive response has the revision in its header', async (context) => {
  const asked: etcdserverpb.LeaseTimeToLiveRequest[] = []
  const ask = await serve(context, {
    timeToLive: (request) => {
      asked.push(request)
      const keys = ['zz', 'aa']
      return Promise.resolve({ ID: LEASE, TTL: 59n, grantedTTL: 60n, keys, revision: 7 })
    },
  })
  const expected = '0a1a0a021807108598fd8bf3c5e88639183b203c2a027a7a2a026161'
  assert.deepEqual(await ask('/leases/internal', question), [200, PROTOBUF, expected])
  assert.deepEqual(asked, [{ ID: LEASE, keys: true }])
})

void test('a lease with very many keys is sent in several chunks', async (context) => {
  const keys = Array.from({ length: 12_000 }, (_, i) => `key ${i}`)
  const life = { ID: LEASE, TTL: 59n, grantedTTL: 60n, keys, revision: 7 }
  const ask = await serve(context, { timeToLive: () => Promise.resolve(life) })
  const [, , hex] = await ask('/leases/internal', question)
  const message = Buffer.from(hex, 'hex')
  const { header, ...decoded } = runToCompletion(decodeTimeToLive(message)) as TimeToLive & {
    header: unknown
  }
  assert.deepEqual(decoded, life)
  // etcd decodes the whole body as one message.
  const whole = leasepb.LeaseInternalResponse.decode(message).LeaseTimeToLiveResponse
  assert.deepEqual(
    {
      ...whole,
      revision: whole?.header?.revision,
      keys: whole?.keys.map((key) => Buffer.from(key).toString()),
    },
    { header, ...life },
  )
})

void test('a malformed request is rejected', async (context) => {
  const ask = await serve(context, {})
  const wrong: Answer = [400, TEXT, 'error unmarshalling request\n']
  assert.deepEqual(await ask('/leases', question), wrong)
  assert.deepEqual(await ask('/leases/internal', renewal), wrong)
  assert.deepEqual(await ask('/leases', Buffer.from([0x0a, 0xff])), wrong)
  for (const path of ['/leases', '/leases/internal']) {
    assert.deepEqual(await ask(path, Buffer.alloc(0), 'GET'), [405, TEXT, 'Method Not Allowed\n'])
    assert.deepEqual(await ask(path, Buffer.alloc(70_000)), [413, TEXT, 'request body too large\n'])
  }
})

for (const { reason, renewing, asking } of [
  {
    reason: 'notPrimaryLessor',
    renewing: [400, 'not a primary lessor\n'],
    asking: [500, 'not a primary lessor\n'],
  },
  {
    reason: 'timeout',
    renewing: [408, 'waiting for node to catch up its applied index has timed out\n'],
    asking: [408, 'waiting for node to catch up its applied index has timed out\n'],
  },
  {
    reason: 'leaderChanged',
    renewing: [400, 'etcdserver: leader changed\n'],
    asking: [400, 'etcdserver: leader changed\n'],
  },
] as const) {
  void test(`${reason} is reported with etcd's text`, async (context) => {
    const ask = await serve(context, {
      renew: (_, waiter) => waiter.failed(new ApiError(reason)),
      timeToLive: () => Promise.reject(new ApiError(reason)),
    })
    const [status, , text] = await ask('/leases', renewal)
    assert.deepEqual([status, text], renewing)
    const [otherStatus, , otherText] = await ask('/leases/internal', question)
    assert.deepEqual([otherStatus, otherText], asking)
  })
}
