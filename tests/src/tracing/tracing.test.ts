import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { pipeline } from 'node:stream'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { ClusterProcess, findEtcd, freeAfter, makeTempDir, ourServer } from '@etcd-ts/testkit'
import { skipWithoutReceiver as skip, startReceiver, treeOf } from './receiver.ts'

const { KVService: kv, LeaseService: leases, WatchService } = etcdserverpb
const key = Buffer.from('key')
const put = { key, value: Buffer.from('secret') }
const CALLER = '00f067aa0ba902b7'
const WRITE = 'raft(wal_sync) apply'

function newTrace(flags = '01') {
  const id = randomBytes(16).toString('hex')
  return { id, metadata: { traceparent: `00-${id}-${CALLER}-${flags}` } }
}

void test(
  "the leader and a follower continue the caller's trace, however the call ends",
  { skip },
  async (t) => {
    const receiver = await startReceiver(t)
    const cluster = await ClusterProcess.start(t, { size: 2, flags: receiver.flags, env: receiver.env })
    const leader = await cluster.leader()
    const [follower] = await cluster.followers()
    const shows = async (
      tree: string,
      status: string,
      call: (trace: ReturnType<typeof newTrace>) => Promise<unknown>,
    ) => {
      const trace = newTrace()
      await call(trace).catch(() => undefined)
      const spans = await receiver.trace(trace.id)
      assert.equal(treeOf(spans, CALLER), `etcdserverpb.${tree}`)
      for (const span of spans) {
        const parent = spans.find(({ id }) => id === span.parentId)
        if (parent === undefined)
          assert.match(span.attributes['rpc.response.status_code']!, new RegExp(status))
        else assert.ok(parent.startNs <= span.startNs && span.endNs <= parent.endNs, span.name)
        assert.doesNotMatch(JSON.stringify(span.attributes), /secret/)
      }
    }
    for (const { grpc, server } of [leader, follower!]) {
      await Promise.all([
        ...Array.from({ length: 20 }, () =>
          shows(`KV/Put(put(${WRITE}))`, 'OK', (trace) => grpc.call(kv.Put, put, trace)),
        ),
        shows(`KV/Put(put(${WRITE}))`, 'NOT_FOUND', (trace) => grpc.call(kv.Put, { key, lease: 1n }, trace)),
        shows('KV/Put', 'INTERNAL', (trace) => grpc.bytes(kv.Put.path, Uint8Array.of(10, 9), trace)),
        shows('KV/Range(range(read_index))', 'OK', (trace) => grpc.call(kv.Range, { key }, trace)),
        shows(`Lease/LeaseGrant(lease_grant(${WRITE}))`, 'OK', (trace) =>
          grpc.call(leases.LeaseGrant, { TTL: 600n }, trace),
        ),
        shows(`KV/Put(put(${WRITE}))`, 'OK', ({ metadata }) =>
          fetch(`${server.clientUrl}/v3/kv/put`, {
            method: 'POST',
            body: '{"key":"YQ=="}',
            headers: { 'Grpc-Metadata-Traceparent': metadata.traceparent },
          }),
        ),
        shows('Watch/Watch', 'CANCELLED', (trace) => {
          const stream = grpc.open(WatchService.Watch, (): void => stream.cancel(), trace)
          stream.send({ requestUnion: { case: 'createRequest', value: { key } } })
          return stream.ended
        }),
      ])
    }
  },
)

void test('spans have the names and attributes of etcd 3.7', { skip }, async (t) => {
  const [theirs, ours] = await Promise.all(
    [findEtcd('3.7')!.server, ourServer()].map(async (program) => {
      const receiver = await startReceiver(t)
      const flags = [
        ...receiver.flags,
        '--distributed-tracing-service-name=store',
        '--distributed-tracing-instance-id=one',
      ]
      const { grpc } = await (
        await ClusterProcess.start(t, { size: 1, program, flags, env: receiver.env })
      ).leader()
      const [trace, last] = [newTrace(), newTrace()]
      await grpc.call(leases.LeaseGrant, { ID: 7n, TTL: 600n }, trace)
      await grpc.call(kv.Put, put, trace)
      await grpc.call(kv.Range, { key, rangeEnd: Buffer.from('z'), limit: 3n, keysOnly: true }, trace)
      await grpc.call(
        kv.Txn,
        { compare: [{ key }], success: [{ request: { case: 'requestPut', value: { key, lease: 7n } } }] },
        trace,
      )
      await grpc.call(kv.DeleteRange, { key }, trace)
      await grpc.call(kv.Compact, { revision: 2n }, trace)
      await grpc.call(leases.LeaseRevoke, { ID: 7n }, trace)
      await grpc.call(kv.Put, put, last)
      await receiver.trace(last.id)
      return (await receiver.trace(trace.id))
        .filter(({ name }) => !/^(raft|wal_sync|apply|read_index)$/.test(name))
        .map(({ name, kind, resource, attributes }) => ({
          name,
          kind,
          resource,
          ...attributes,
          'server.port': '',
          'client.address': '',
        }))
        .sort((a, b) => a.name.localeCompare(b.name))
    }),
  )
  assert.equal(ours!.length, 14)
  assert.deepEqual(ours, theirs)
})

void test('the collector may be at a Unix socket', { skip }, async (t) => {
  const receiver = await startReceiver(t)
  const path = `${makeTempDir(t)}/otlp`
  const port = Number(receiver.address.split(':')[1])
  const relay = createServer((socket) =>
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => undefined),
  )
  await once(relay.listen(path), 'listening')
  freeAfter(t, () => void relay.close())
  for (const program of [findEtcd('3.7')!.server, ourServer()])
    for (const scheme of ['unix:', 'unix://']) {
      const flags = ['--enable-distributed-tracing', `--distributed-tracing-address=${scheme}${path}`]
      const { grpc } = await (
        await ClusterProcess.start(t, { size: 1, program, flags, env: receiver.env })
      ).leader()
      const trace = newTrace()
      await grpc.call(kv.Put, put, trace)
      await receiver.trace(trace.id)
    }
})

for (const rate of [0, 1_000_000]) {
  void test(`the sampling rate ${rate} applies only to calls without a valid trace`, { skip }, async (t) => {
    const receiver = await startReceiver(t)
    const flags = [...receiver.flags, `--distributed-tracing-sampling-rate=${rate}`]
    const member = await (await ClusterProcess.start(t, { size: 1, flags, env: receiver.env })).leader()
    const sampled = newTrace()
    const calls = {
      none: {},
      invalid: { metadata: { traceparent: '00-' } },
      unsampled: newTrace('00'),
      sampled,
    }
    for (const [name, options] of Object.entries(calls))
      await member.grpc.call(kv.Put, { key: Buffer.from(name) }, options)
    await receiver.trace(sampled.id)
    assert.deepEqual(
      receiver.spans().flatMap(({ attributes }) => attributes['key'] ?? []),
      rate === 0 ? ['sampled'] : ['none', 'invalid', 'sampled'],
    )
  })
}

void test(
  'a collector that hangs costs one warning, and neither a request nor the shutdown',
  { skip },
  async (t) => {
    const { flags, env, child } = await startReceiver(t)
    child.kill('SIGSTOP')
    const cluster = await ClusterProcess.start(t, {
      size: 1,
      flags,
      env: { ...env, OTEL_EXPORTER_OTLP_TIMEOUT: '100' },
    })
    const { grpc, server } = await cluster.leader()
    for (let round = 0; round < 2; round++) {
      await Promise.all(Array.from({ length: 300 }, () => grpc.call(kv.Put, put, newTrace())))
      await server.log.waitFor(/cannot send spans/)
    }
    await server.stop()
    assert.ok(server.log.find(/closed etcd server/))
    assert.equal(server.log.lines.filter((line) => line.includes('cannot send spans')).length, 1)
  },
)

void test("OpenTelemetry's variables limit the attributes of a span", { skip }, async (t) => {
  const receiver = await startReceiver(t)
  const limits = { OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT: '1', OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT: '2' }
  const env = { ...receiver.env, ...limits }
  const cluster = await ClusterProcess.start(t, { size: 1, flags: receiver.flags, env })
  const trace = newTrace()
  await (await cluster.leader()).grpc.call(kv.Put, put, trace)
  const call = (await receiver.trace(trace.id)).find(({ parentId }) => parentId === CALLER)
  assert.deepEqual(Object.values(call!.attributes), ['gr'])
})
