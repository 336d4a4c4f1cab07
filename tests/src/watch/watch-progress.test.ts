// Progress notifications: they never overtake an event, and come when a watcher has nothing else to receive.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  GrpcKvClient,
  type KvCall,
  KvModel,
  type Scope,
  ServerProcess,
  type StoreRevision,
  WatchTruth,
  askForProgress,
  count,
  freeAfter,
  isProgress,
  newestRevision,
  watchCreate,
} from '@etcd-ts/testkit'
import { isOurs } from '../common/cluster-faults.ts'
import { RawWatchStream } from './raw-watch-stream.ts'
import { EVERYTHING, checkTold, recorderOf } from './watch-run.ts'

const behind = count({ ci: 5_000, local: 1_000 })
const WATCHERS = 20
const PUTS_PER_TXN = 10
const INTERVAL_MS = 200
const FLAGS = [`--experimental-watch-progress-notify-interval=${INTERVAL_MS}ms`]

/** A server with a history, and that history. */
async function serverWithHistory(
  scope: Scope,
  events: number,
): Promise<{ server: ServerProcess; kv: GrpcKvClient; truth: WatchTruth }> {
  const server = await ServerProcess.start(scope, { flags: FLAGS })
  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(scope, () => kv.close())
  const model = new KvModel()
  const store: StoreRevision[] = []
  for (let made = 0; made < events; made += PUTS_PER_TXN) {
    const success = Array.from({ length: PUTS_PER_TXN }, (_, i) => {
      return { kind: 'put', key: `key ${(made + i) % 100}`, value: String(made) } as const
    })
    const call: KvCall = { kind: 'txn', compare: [], success, failure: [] }
    model.call(call)
    store.push(newestRevision(model))
    const { answer } = await kv.call(call)
    assert.equal(answer.kind, 'txn')
  }
  return { server, kv, truth: new WatchTruth(store) }
}

// etcd 3.4.23 reports progress immediately.
void test(`progress requests every 10 ms overtake no event while ${WATCHERS} watchers are ${behind} events behind`, async (t) => {
  const { server, truth } = await serverWithHistory(t, behind)
  const recorder = recorderOf(t, server)
  for (let i = 0; i < WATCHERS; i++) {
    const range = i % 2 === 0 ? EVERYTHING : { key: 'key 1', rangeEnd: 'key 5' }
    recorder.watch(`watch ${i}`, {
      ...range,
      startRevision: 1,
      prevKv: i % 3 === 0,
      progressNotify: i % 4 === 0,
    })
  }
  const asking = setInterval(() => recorder.askForProgress(), 10)
  t.after(() => clearInterval(asking))
  await recorder.until('progress', () => recorder.progressAnswers > 2)
  const report = await checkTold([recorder], truth, [])
  clearInterval(asking)
  t.diagnostic(JSON.stringify(report))
})

void test('idle watchers get progress notifications, whatever others on their stream wait for', async (t) => {
  const { server, kv, truth } = await serverWithHistory(t, PUTS_PER_TXN)
  const stream = new RawWatchStream(t, server.endpoint)
  const idle = { key: 'nothing', progressNotify: true }
  stream.send(watchCreate(idle))
  stream.send(watchCreate({ ...idle, startRevision: 1 }))
  await stream.until('progress', () => [0n, 1n].every((id) => stream.of(id).some(isProgress)))
  assert.ok(
    stream
      .of(0n)
      .filter(isProgress)
      .every(({ revision }) => revision === truth.revision),
  )
  if (isOurs) {
    stream.send(askForProgress)
    await stream.until('progress that is asked for', () => stream.of(-1n).length === 1)
  }
  // A watcher of the future gets no progress, and does not hold up the others.
  const future = truth.revision + 10
  stream.send(watchCreate({ ...EVERYTHING, startRevision: future, progressNotify: true }))
  await stream.until('the watcher', () => stream.of(2n).length > 0)
  const told = stream.of(0n).length
  await stream.until('more progress', () => stream.of(0n).length > told + 2)
  if (isOurs) {
    assert.deepEqual(stream.of(2n).filter(isProgress), [])
    for (let i = 0; i < 10; i++) await kv.call({ kind: 'put', key: `key ${i}`, value: '' })
    await stream.until('its first event', () => stream.eventsOf(2n).length > 0)
    assert.equal(stream.eventsOf(2n)[0]?.kv.modRevision, future)
    await stream.until('its progress', () => stream.of(2n).some(isProgress))
  }
})

void test('a watcher that has just received an event gets no progress notification on top', async (t) => {
  const server = await ServerProcess.start(t, { flags: ['--experimental-watch-progress-notify-interval=1s'] })
  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => kv.close())
  const stream = new RawWatchStream(t, server.endpoint)
  stream.send(watchCreate({ key: 'busy', progressNotify: true }))
  stream.send(watchCreate({ key: 'idle', progressNotify: true }))
  await stream.until('the watchers', () => stream.answers.length === 2)
  while (!stream.of(1n).some(isProgress)) await kv.call({ kind: 'put', key: 'busy', value: '' })
  assert.deepEqual(stream.of(0n).filter(isProgress), [])
})
