import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb, mvccpb, v3electionpb } from '@etcd-ts/api'
import type { CancelReason, Method, StreamCall } from '@etcd-ts/grpc'
import { systemClock } from '@etcd-ts/platform'
import { LocalCall } from '../rpc/local-call.ts'
import { clientsOf } from './caller.ts'
import { electionService } from './election.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'
import { authParts } from '../../state-machine/auth/testing/auth-parts.ts'

const { KVService, RangeResponse, WatchRequest, WatchResponse, WatchService } = etcdserverpb
const { LeaderRequest, LeaderResponse, ElectionService } = v3electionpb
const metadata = { get: () => undefined, getBinary: () => undefined, entries: () => [] }

function leader(revision: number): mvccpb.KeyValueInit {
  const key = Buffer.from('e/1')
  return { key, createRevision: 2, modRevision: revision, version: revision - 1 }
}

/** An observer of an election whose leader proclaims on demand, starting at revision 2. */
class World {
  readonly told: number[] = []
  takesMore = true
  ended: string | undefined
  readonly call: LocalCall
  /** Resolves when the watch on the leader's key is opened. */
  readonly watch: Promise<StreamCall>
  readonly watchEnded: Promise<CancelReason>
  #revision = 2
  #onTold = (): void => undefined

  constructor() {
    let onWatch: (call: StreamCall) => void
    let onWatchEnd: (reason: CancelReason) => void
    this.watch = new Promise((resolve) => (onWatch = resolve))
    this.watchEnded = new Promise((resolve) => (onWatchEnd = resolve))
    const services = new Map<string, Method>([
      [
        KVService.Range.path,
        {
          kind: 'unary',
          handle: (call) => call.respond(RangeResponse.encode({ header: { revision: 2 }, kvs: [leader(2)] })),
        },
      ],
      [
        WatchService.Watch.path,
        {
          kind: 'stream',
          handle: (call) => {
            call.onCancel = onWatchEnd
            call.onMessage = (bytes) => {
              const { requestUnion } = WatchRequest.decode(bytes)
              // The watch starts at the revision that was read, and that event is skipped.
              assert.equal(requestUnion?.case === 'createRequest' && requestUnion.value.startRevision, 2n)
              call.write(WatchResponse.encode({ header: {}, created: true }))
              onWatch(call)
            }
          },
        },
      ],
    ])
    const methods = electionService(
      clientsOf(() => services, { clock: systemClock, barrier: failingBarrier }),
      { ...authParts(), proposer: { proposeAndWait: () => assert.fail('observing proposes nothing') } },
    )
    const observe = new Map(methods).get(ElectionService.Observe.path)
    assert.ok(observe?.kind === 'stream')
    this.call = new LocalCall(
      {
        onMessage: (bytes) => {
          this.told.push(LeaderResponse.decode(bytes).kv?.modRevision ?? 0)
          this.#onTold()
          return this.takesMore
        },
        bufferedBytes: () => 0,
        onEnd: ({ code, message }) => (this.ended = `${code} ${message}`),
        onResume: () => undefined,
      },
      {
        path: ElectionService.Observe.path,
        metadata,
        timeoutMs: undefined,
        barrier: failingBarrier,
        clock: systemClock,
      },
    )
    this.call.startStream(observe)
  }

  ask(): void {
    this.call.deliver(LeaderRequest.encode({ name: Buffer.from('e') }))
  }

  /** @returns false under backpressure from the observer */
  async speak(): Promise<boolean> {
    const kv = leader(++this.#revision)
    const type = mvccpb.EventType.PUT
    return (await this.watch).write(WatchResponse.encode({ header: {}, events: [{ type, kv }] }))
  }

  /** Waits until `count` responses have arrived. */
  async count(count: number): Promise<void> {
    while (this.told.length < count) await new Promise<void>((resolve) => (this.#onTold = resolve))
  }
}

void test('an observer that does not read holds the watch up, and misses nothing', async () => {
  const warnings: Error[] = []
  const onWarning = (warning: Error): void => void warnings.push(warning)
  process.on('warning', onWarning)
  const world = new World()
  world.ask()
  await world.count(1)
  world.takesMore = false
  let spoken = 1
  do spoken++
  while ((await world.speak()) && spoken < 1000)
  assert.ok(spoken < 1000)
  assert.equal(world.told.length, 2)
  const watch = await world.watch
  const drained = new Promise<void>((resolve) => (watch.onDrain = resolve))
  // The observer reads one response at a time.
  for (let next = 3; next <= spoken; next++) {
    world.call.drained()
    await world.count(next)
  }
  world.takesMore = true
  world.call.drained()
  await drained
  await world.speak()
  await world.count(spoken + 1)
  assert.deepEqual(
    world.told,
    Array.from({ length: spoken + 1 }, (_, i) => i + 2),
  )
  world.call.cancel('cancelled')
  await world.watchEnded
  process.off('warning', onWarning)
  assert.deepEqual(warnings, [])
})

void test('cancelling a blocked observer closes its watch', async () => {
  const world = new World()
  world.takesMore = false
  world.ask()
  await world.count(1)
  world.call.drained()
  await world.speak()
  await world.count(2)
  world.call.cancel('disconnected')
  assert.equal(await world.watchEnded, 'cancelled')
  assert.equal(world.ended, undefined)
})

void test('an observer that sends no request gets an error', () => {
  const world = new World()
  world.call.halfClose()
  assert.equal(world.ended, '2 EOF')
})
