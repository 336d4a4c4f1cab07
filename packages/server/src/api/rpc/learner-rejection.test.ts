import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { Code, MetadataList, type Status } from '@etcd-ts/grpc'
import { SimClock } from '@etcd-ts/testkit'
import { Scheduler, systemClock } from '@etcd-ts/platform'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'
import { silentLimitLog } from '../../common/log/testing/silent-limit-log.ts'
import { dispatch } from './dispatch.ts'
import { LocalCall } from './local-call.ts'
import { OpenStreams } from './open-streams.ts'

const { Put } = etcdserverpb.KVService
const { Watch } = etcdserverpb.WatchService
const message = 'etcdserver: rpc not supported for learner'

function callLearner(path: string, version: string | undefined): Promise<Status> {
  const clock = new SimClock()
  const loop = { leader: 2n, catchUp: () => Promise.resolve() }
  const method = dispatch(
    [
      [Put.path, { kind: 'unary', handle: () => assert.fail('served') }],
      [Watch.path, { kind: 'stream', handle: () => assert.fail('served') }],
    ],
    {
      memberId: 1n,
      cluster: { version: '3.5.0', isLearner: () => true },
      loop,
      streams: new OpenStreams(clock, 1000, loop),
      limitLog: silentLimitLog,
      scheduler: new Scheduler(systemClock),
      tasks: { isStopped: false },
      selfHealing: { condition: { is: 'serving' } },
      authStore: { isEnabled: false, mayBeEnabled: false, checkRoot() {} },
      requesters: { resolveToken: () => undefined, of: () => undefined },
      activity: { countRequest() {} },
    },
  ).get(path)!
  const metadata = MetadataList.from(version === undefined ? {} : { 'client-api-version': version })
  return new Promise((onEnd) => {
    const call = new LocalCall(
      { onMessage: () => true, bufferedBytes: () => 0, onEnd, onResume() {} },
      { path, metadata, timeoutMs: undefined, barrier: failingBarrier, clock },
    )
    if (method.kind === 'stream') call.startStream(method)
    else method.handle(call, new Uint8Array())
  })
}

for (const [version, code] of [
  [undefined, 'Unavailable'],
  ['unknown', 'Unavailable'],
  ['3.5', 'Unavailable'],
  ['3.6', 'FailedPrecondition'],
  ['3.7', 'FailedPrecondition'],
] as const) {
  void test(`a learner rejects a put with ${code} if the client's API version is ${version}`, async () => {
    assert.deepEqual(await callLearner(Put.path, version), { code: Code[code], message })
  })
}

void test('a learner rejects a watch with Unavailable, so that it resumes at another member', async () => {
  assert.deepEqual(await callLearner(Watch.path, '3.7'), { code: Code.Unavailable, message })
})
