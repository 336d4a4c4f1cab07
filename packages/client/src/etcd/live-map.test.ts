import assert from 'node:assert/strict'
import { EventEmitter, once } from 'node:events'
import { test, type TestContext } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import type { UnaryCall } from '@etcd-ts/grpc'
import { type Clock, defaultClock } from '../core/clock.ts'
import { failWith, StubMember } from '../testing/stub-member.ts'
import { StubWatches } from '../testing/stub-watch.ts'
import { Etcd } from './etcd.ts'

const { Range, Txn } = etcdserverpb.KVService

/** An empty map at revision 7. The test responds to the transactions with which it checks for changes. */
async function setUp(t: TestContext, clock: Clock) {
  const checks = new EventEmitter()
  const streams = new StubWatches()
  const member = await StubMember.start(
    t,
    {
      [Range.path]: (call) => call.respond(Range.response.encode({ header: { revision: 7 } })),
      [Txn.path]: (call) => void checks.emit('check', call),
    },
    streams.handlers,
  )
  const etcd = new Etcd({ endpoints: [member.endpoint], clock })
  t.after(() => etcd.close())
  const [live] = await Promise.all([etcd.live(), streams.next().then((stream) => stream.create(0n, 7))])
  return { live, nextCheck: async () => (await once(checks, 'check'))[0] as UnaryCall }
}

void test('waitForRevision outlasts the default timeout if its own is longer', async (t) => {
  let aheadMs = 0
  const clock = { ...defaultClock, monotonicMs: () => defaultClock.monotonicMs() + aheadMs }
  const { live, nextCheck } = await setUp(t, clock)
  const recover = async (): Promise<void> => {
    const first = await nextCheck()
    aheadMs = 15_000
    failWith(first, 'noLeader')
    const responses = [{ response: { case: 'responseRange', value: {} } } as const]
    const second = await nextCheck()
    second.respond(Txn.response.encode({ header: { revision: 8 }, succeeded: true, responses }))
  }
  await Promise.all([live.waitForRevision(8, { timeoutMs: 60_000 }), recover()])
})

void test('closing a live map ends waitForRevision during an outage', async (t) => {
  const { live, nextCheck } = await setUp(t, defaultClock)
  const waiting = live.waitForRevision(8)
  await nextCheck()
  live.close()
  await assert.rejects(waiting, { reason: 'closed' })
})
