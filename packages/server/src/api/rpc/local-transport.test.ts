import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  type CancelReason,
  Code,
  GrpcError,
  type Metadata,
  MetadataList,
  type Method,
  type StreamCall,
  type UnaryCall,
} from '@etcd-ts/grpc'
import { systemClock } from '@etcd-ts/platform'
import { LocalTransport } from './local-transport.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

const [ONE, TWO, THREE] = [Buffer.from('1'), Buffer.from('2'), Buffer.from('3')]

function transportTo(methods: Record<string, Method>, metadata?: Metadata): LocalTransport {
  const services = new Map(Object.entries(methods))
  return new LocalTransport(
    () => services,
    { clock: systemClock, barrier: failingBarrier },
    metadata && { metadata, socket: undefined },
  )
}

function unary(handle: (call: UnaryCall, request: Uint8Array) => void): Record<string, Method> {
  return { '/a/B': { kind: 'unary', handle } }
}

/** A stream, the service's side of it, and all that its caller hears. */
async function open(): Promise<{
  readonly call: StreamCall
  readonly stream: Awaited<ReturnType<LocalTransport['stream']>>
  readonly heard: (string | number)[]
}> {
  const calls: StreamCall[] = []
  const transport = transportTo({ '/a/B': { kind: 'stream', handle: (call) => void calls.push(call) } })
  const heard: (string | number)[] = []
  const stream = await transport.stream('/a/B', {
    onMessage: (message) => void heard.push(Buffer.from(message).toString()),
    onDrain: () => void heard.push('drain'),
    onEnd: (error) => void heard.push(error?.code ?? Code.Ok),
  })
  assert.deepEqual(heard.splice(0), ['drain'])
  return { call: calls[0]!, stream, heard }
}

void test('a call gets the answer of the service, as bytes of its own', async () => {
  const bytes = Buffer.from('[answer]')
  const transport = transportTo(
    unary((call) => {
      call.respond(bytes, 1, 7)
      bytes.fill(0)
    }),
  )
  assert.equal(Buffer.from(await transport.unary('/a/B', ONE)).toString(), 'answer')
})

for (const { name, handle, code, message } of [
  {
    name: "the service's status",
    handle: (call: UnaryCall) => call.fail({ code: Code.Aborted, message: 'no' }),
    code: Code.Aborted,
    message: 'no',
  },
  {
    name: 'the status that the service throws',
    handle: () => {
      throw new GrpcError(Code.Unknown, 'oh')
    },
    code: Code.Unknown,
    message: 'oh',
  },
  {
    name: 'DeadlineExceeded when the service is silent',
    handle: () => undefined,
    code: Code.DeadlineExceeded,
    message: 'context deadline exceeded',
  },
])
  void test(`a call fails with ${name}`, async () => {
    const failed = transportTo(unary(handle)).unary('/a/B', ONE, { deadlineMs: 1 })
    // The member's clock keeps no process alive.
    const busy = setInterval(() => undefined, 1000)
    await assert.rejects(
      failed,
      (error) => error instanceof GrpcError && error.code === code && error.message === message,
    )
    clearInterval(busy)
  })

void test('a method that the member lacks is unimplemented', async () => {
  const transport = transportTo(unary(() => undefined))
  await assert.rejects(transport.unary('/a/C', ONE), { code: Code.Unimplemented })
  const listener = { onMessage: () => undefined, onDrain: () => undefined, onEnd: () => undefined }
  await assert.rejects(transport.stream('/a/B', listener), { code: Code.Unimplemented })
})

void test('an abort ends the call on both sides', async () => {
  const reasons: CancelReason[] = []
  const transport = transportTo(unary((call) => (call.onCancel = (reason) => reasons.push(reason))))
  const abort = new AbortController()
  const call = transport.unary('/a/B', ONE, { signal: abort.signal })
  abort.abort()
  await assert.rejects(call, { code: Code.Cancelled, message: 'context canceled' })
  await assert.rejects(transport.unary('/a/B', ONE, { signal: abort.signal }), { code: Code.Cancelled })
  assert.deepEqual(reasons, ['cancelled'])
})

void test('calls carry their metadata, or that of the caller for whom they are made', async () => {
  const seen: (string | undefined)[] = []
  const methods = unary((call) => {
    seen.push(call.metadata.get('who'))
    call.respond(ONE)
  })
  const metadata = MetadataList.from({ who: 'I' })
  await transportTo(methods).unary('/a/B', ONE, { metadata })
  await transportTo(methods, MetadataList.from({ who: 'another' })).unary('/a/B', ONE, { metadata })
  assert.deepEqual(seen, ['I', 'another'])
})

void test('while its reader pauses, a stream keeps messages and asks the service to stop', async () => {
  const { call, stream, heard } = await open()
  let drains = 0
  call.onDrain = () => drains++
  assert.equal(call.write(ONE), true)
  stream.pause(true)
  assert.equal(call.write(TWO), false)
  assert.equal(call.write(THREE), false)
  assert.equal(call.bufferedBytes, 2)
  call.end()
  assert.deepEqual(heard, ['1'])
  assert.equal(drains, 0)
  stream.pause(false)
  assert.deepEqual(heard, ['1', '2', '3', Code.Ok])
})

void test('a service may go on when its reader does', async () => {
  const { call, stream } = await open()
  stream.pause(true)
  call.write(ONE)
  const drained = new Promise<void>((resolve) => (call.onDrain = resolve))
  stream.pause(false)
  await drained
  assert.equal(call.write(TWO), true)
})

void test('a caller that cancels while it pauses hears of nothing but the end', async () => {
  const { call, stream, heard } = await open()
  const reason = new Promise<CancelReason>((resolve) => (call.onCancel = resolve))
  stream.pause(true)
  call.write(ONE)
  stream.cancel()
  stream.pause(false)
  assert.deepEqual(heard, [Code.Cancelled])
  assert.equal(await reason, 'cancelled')
})

void test('a service that pauses holds its caller back', async () => {
  const { call, stream, heard } = await open()
  const received: string[] = []
  call.onMessage = (message) => void received.push(Buffer.from(message).toString())
  assert.equal(stream.write(ONE), true)
  call.pause(true)
  const bytes = Buffer.from('2')
  assert.equal(stream.write(bytes), false)
  bytes.fill(0)
  assert.deepEqual(received, ['1'])
  call.pause(false)
  assert.deepEqual(received, ['1', '2'])
  assert.deepEqual(heard, ['drain'])
})
