import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, etcdserverpb } from '@etcd-ts/api'
import { MetadataList, type Status, type StreamMethod } from '@etcd-ts/grpc'
import { SimClock } from '@etcd-ts/testkit'
import { Scheduler, systemClock } from '@etcd-ts/platform'
import { silentLimitLog } from '../../common/log/testing/silent-limit-log.ts'
import { LocalCall } from './local-call.ts'
import { type DispatchParts, dispatch } from './dispatch.ts'
import { OpenStreams } from './open-streams.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'

const ELECTION_MS = 1000
const { path } = etcdserverpb.WatchService.Watch

class Fixture {
  readonly clock = new SimClock()
  readonly loop = { leader: 1n, catchUp: () => Promise.resolve() }
  readonly streams = new OpenStreams(this.clock, ELECTION_MS, this.loop)
  parts: DispatchParts = {
    memberId: 1n,
    cluster: { version: '3.5.0', isLearner: () => false },
    loop: this.loop,
    streams: this.streams,
    limitLog: silentLimitLog,
    scheduler: new Scheduler(systemClock),
    tasks: { isStopped: false },
    selfHealing: { condition: { is: 'serving' } },
    authStore: { isEnabled: false, mayBeEnabled: false, checkRoot() {} },
    requesters: { resolveToken: () => undefined, of: () => undefined },
    activity: { countRequest() {} },
  }
  /** Calls that the method has been given, and those of them that it was told the end of. */
  readonly given: string[] = []
  readonly cancelled: string[] = []

  /** Opens a stream. @returns how it ends */
  open(name: string, hasleader?: string): { call: LocalCall; status: Status | undefined } {
    const stream: StreamMethod = {
      kind: 'stream',
      handle: (call) => {
        this.given.push(name)
        call.onCancel = () => this.cancelled.push(name)
      },
    }
    const method = dispatch([[path, stream]], this.parts).get(path)!
    const result: { call: LocalCall; status: Status | undefined } = { call: null!, status: undefined }
    const caller = {
      onMessage: () => true,
      bufferedBytes: () => 0,
      onEnd: (status: Status) => {
        result.status = status
      },
      onResume: () => undefined,
    }
    const metadata = MetadataList.from(hasleader === undefined ? {} : { hasleader })
    result.call = new LocalCall(caller, {
      path,
      metadata,
      timeoutMs: undefined,
      barrier: failingBarrier,
      clock: this.clock,
    })
    if (method.kind === 'stream') result.call.startStream(method)
    return result
  }
}

void test('a stream that wants a leader is ended after three checks without one, and no other', async () => {
  const fixture = new Fixture()
  const { clock } = fixture
  const wants = fixture.open('wants', 'true')
  const other = fixture.open('other')
  const odd = fixture.open('odd', 'yes')
  await clock.advance(10 * ELECTION_MS)
  fixture.loop.leader = 0n
  await clock.advance(2 * ELECTION_MS)
  fixture.loop.leader = 1n
  await clock.advance(ELECTION_MS)
  fixture.loop.leader = 0n
  await clock.advance(2 * ELECTION_MS)
  assert.equal(wants.status, undefined)
  await clock.advance(ELECTION_MS)
  assert.deepEqual(wants.status, { code: 14, message: 'etcdserver: no leader' })
  await clock.advance(10 * ELECTION_MS)
  assert.deepEqual([other.status, odd.status], [undefined, undefined])
  assert.deepEqual(fixture.cancelled, ['wants'])
  assert.deepEqual(fixture.open('late', 'true').status, { code: 14, message: 'etcdserver: no leader' })
  assert.equal(fixture.open('late').status, undefined)
})

void test('streams that are over are forgotten, and nobody looks after none', async () => {
  const fixture = new Fixture()
  const { clock } = fixture
  const stream = fixture.open('one')
  await clock.advance(5 * ELECTION_MS)
  assert.notEqual(clock.untilNextMs(), undefined)
  stream.call.cancel('cancelled')
  await clock.advance(ELECTION_MS)
  assert.equal(clock.untilNextMs(), undefined)
  fixture.open('two', 'true')
  fixture.loop.leader = 0n
  await clock.advance(3 * ELECTION_MS)
  assert.deepEqual(fixture.cancelled, ['one', 'two'])
})

void test('a member that stops ends all streams, and takes no more', () => {
  const fixture = new Fixture()
  const first = fixture.open('first')
  const over = fixture.open('over')
  over.call.cancel('cancelled')
  fixture.streams.end()
  const stopped = { code: 14, message: 'etcdserver: server stopped' }
  assert.deepEqual(first.status, stopped)
  assert.equal(over.status, undefined)
  assert.deepEqual(fixture.open('late').status, stopped)
  assert.deepEqual(fixture.given, ['first', 'over'])
  assert.deepEqual(fixture.cancelled, ['over', 'first'])
})

for (const { name, parts, reason } of [
  { name: 'stopped', parts: { tasks: { isStopped: true } }, reason: 'stopped' },
  {
    name: 'not yet told of a cluster version',
    parts: { cluster: { version: undefined, isLearner: () => false } },
    reason: 'notCapable',
  },
  {
    name: 'a learner',
    parts: { cluster: { version: '3.5.0', isLearner: () => true } },
    reason: 'notSupportedForLearner',
  },
] as const) {
  void test(`a member that is ${name} refuses streams`, () => {
    const fixture = new Fixture()
    fixture.parts = { ...fixture.parts, ...parts }
    const { code, message } = new ApiError(reason)
    assert.deepEqual(fixture.open('one', 'true').status, { code, message })
    assert.deepEqual(fixture.given, [])
  })
}
