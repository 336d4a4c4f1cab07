// Responses that wait for their conversion to JSON count against the budget. HTTP/2 has many of them on one connection.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect } from 'node:http2'
import { type AddressInfo, createServer } from 'node:net'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcServer, MemoryBudget, type Method, type UnaryCall } from '@etcd-ts/grpc'
import { systemClock } from '@etcd-ts/platform'
import { until } from '@etcd-ts/testkit'
import { failingBarrier as barrier } from '../../common/log/testing/failing-barrier.ts'
import { HttpDate } from './http-date.ts'
import { http2Handler } from './http2-messages.ts'
import { JsonGateway } from './json-gateway.ts'

const MEBIBYTE = 1024 * 1024
const CALLS = 20

const responseOf = (bytes: number): Uint8Array =>
  etcdserverpb.RangeResponse.encode({ kvs: [{ value: Buffer.alloc(bytes) }] })

/** Returns the Range calls of a client that reads nothing. */
async function start(t: TestContext): Promise<{ budget: MemoryBudget; calls: UnaryCall[] }> {
  const budget = new MemoryBudget(8 * MEBIBYTE)
  const calls: UnaryCall[] = []
  const range: Method = { kind: 'unary', handle: (call) => calls.push(call) }
  const services = new Map([[etcdserverpb.KVService.Range.path, range]])
  const gateway = new JsonGateway(services, { barrier, maxConcurrentCalls: CALLS })
  const onRequest = http2Handler(gateway.handle.bind(gateway), new HttpDate(systemClock), barrier)
  const grpc = new GrpcServer({ services, budget, barrier, onRequest })
  const server = createServer((socket) => grpc.handle(socket))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const { port } = server.address() as AddressInfo
  const ignore = (): void => undefined
  const session = connect(`http://127.0.0.1:${port}`, { settings: { initialWindowSize: 0 } })
  session.on('error', ignore)
  t.after(async () => {
    session.destroy()
    server.close()
    await grpc.close(0)
    await until(() => budget.usedBytes === 0)
  })
  for (let i = 0; i < CALLS; i++)
    session.request({ ':method': 'POST', ':path': '/v3/kv/range' }).on('error', ignore).end('{}')
  await until(() => calls.length === CALLS)
  return { budget, calls }
}

for (const mebibytes of [1, 3]) {
  void test(`most responses of ${mebibytes} MiB that one callback makes are evicted`, async (t) => {
    const { budget, calls } = await start(t)
    const response = responseOf(mebibytes * MEBIBYTE)
    for (const call of calls) call.respond(response)
    assert.ok(budget.evictions > CALLS / 2, `${budget.evictions} evictions`)
  })
}

void test('a response in chunks is charged once, with or without a reservation', async (t) => {
  const { budget, calls } = await start(t)
  const [plain, reserved] = calls as [UnaryCall, UnaryCall]
  const chunks = Array.from({ length: 16 }, () => responseOf(MEBIBYTE / 16))
  const firstBytes = budget.usedBytes
  const chargedMebibytes = (): number => Math.round((budget.usedBytes - firstBytes) / MEBIBYTE)
  await budget.responses.reserve(reserved.reader, MEBIBYTE)
  void reserved.respondChunks(chunks)
  assert.equal(chargedMebibytes(), 1)
  void plain.respondChunks(chunks.map((chunk) => Buffer.from(chunk)))
  assert.equal(chargedMebibytes(), 2)
})
