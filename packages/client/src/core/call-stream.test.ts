import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { ApiError, errorTable, etcdserverpb } from '@etcd-ts/api'
import { Code, type StreamCall } from '@etcd-ts/grpc'
import type { CallStream } from './call-stream.ts'
import { Caller, type StreamOptions } from './caller.ts'
import { defaultClock } from './clock.ts'
import { RpcError } from './errors.ts'
import { SocketTransport } from './sockets/socket-transport.ts'
import { StubMember, type StreamHandler } from '../testing/stub-member.ts'
import { Tokens } from './tokens.ts'

const { LeaseKeepAlive } = etcdserverpb.LeaseService
type Request = etcdserverpb.LeaseKeepAliveRequestInit
type Answer = etcdserverpb.LeaseKeepAliveResponse

const tokens = new Tokens(
  { token: 'secret' },
  () => assert.fail('a token needs no authentication'),
  0,
  defaultClock,
)

/** Opens a stream to a member that runs `handle`, and collects its responses and final status. */
async function open(
  t: TestContext,
  handle: StreamHandler,
  options?: StreamOptions,
): Promise<{
  readonly stream: CallStream<Request, Answer>
  readonly answers: Answer[]
  readonly end: Promise<Error | undefined>
}> {
  const member = await StubMember.start(t, {}, { [LeaseKeepAlive.path]: handle })
  const transport = new SocketTransport([member.endpoint], {
    timeoutMs: 5_000,
    clock: defaultClock,
    grpc: {},
  })
  t.after(() => transport.close())
  const answers: Answer[] = []
  let onEnd: (error: Error | undefined) => void = () => undefined
  const end = new Promise<Error | undefined>((resolve) => {
    onEnd = resolve
  })
  const onResponse = (answer: Answer): void => void answers.push(answer)
  const caller = new Caller({ transport, tokens })
  const stream = await caller.stream(LeaseKeepAlive, { onResponse, onEnd }, options)
  return { stream, answers, end }
}

/** Echoes the ID of each request, and closes the stream when the client does. */
function echo(call: StreamCall): void {
  call.onMessage = (bytes) => {
    const { ID } = LeaseKeepAlive.request.decode(bytes)
    call.write(LeaseKeepAlive.response.encode({ ID }))
  }
  call.onHalfClose = () => call.end()
}

void test('a stream carries requests and responses until the server closes it', async (t) => {
  const { stream, answers, end } = await open(t, echo)
  stream.send({ ID: 1n })
  stream.send({ ID: 2n })
  stream.halfClose()
  assert.equal(await end, undefined)
  assert.deepEqual(
    answers.map(({ ID }) => ID),
    [1n, 2n],
  )
})

void test('a stream sends the token and the require-leader flag', async (t) => {
  const seen: (string | undefined)[] = []
  const note: StreamHandler = (call) => {
    seen.push(call.metadata.get('token'), call.metadata.get('hasleader'))
    call.end()
  }
  await (
    await open(t, note)
  ).end
  await (
    await open(t, note, { requireLeader: true })
  ).end
  assert.deepEqual(seen, ['secret', undefined, 'secret', 'true'])
})

void test('a stream that fails with an etcd error reports its reason', async (t) => {
  const { code, text } = errorTable.noLeader
  const { end } = await open(t, (call) => call.end({ code, message: text }))
  const error = await end
  assert(error instanceof ApiError)
  assert.equal(error.reason, 'noLeader')
})

void test('a stream whose connection breaks fails with Unavailable', async (t) => {
  const { end } = await open(t, (call) => call.socket!.destroy())
  const error = await end
  assert(error instanceof RpcError)
  assert.equal(error.code, Code.Unavailable)
})

void test('an abort cancels a stream', async (t) => {
  const abort = new AbortController()
  const { end } = await open(t, () => abort.abort(), { signal: abort.signal })
  const error = await end
  assert(error instanceof ApiError)
  assert.equal(error.reason, 'contextCanceled')
})

void test('a response that cannot be decoded fails the stream', async (t) => {
  const { answers, end } = await open(t, (call) => call.write(Buffer.of(0xff)))
  assert.match(String(await end), /DecodeError/)
  assert.deepEqual(answers, [])
})
