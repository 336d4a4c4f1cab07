// Large responses are split only for watchers that request fragments. All watchers get the same events, however
// slowly they read.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  GrpcKvClient,
  type KvCall,
  KvModel,
  ServerProcess,
  type StoreRevision,
  type WatchAsk,
  WatchTruth,
  checkWatches,
  count,
  freeAfter,
  newestRevision,
  watchCreate,
} from '@etcd-ts/testkit'
import { CATCH_UP_MS } from '../common/cluster-faults.ts'
import { RawWatchStream } from './raw-watch-stream.ts'
import { EVERYTHING } from './watch-run.ts'

const REQUEST_BYTES_MAX = 1024 * 1024
/** Responses above this size are split for watchers that request fragments. */
const FRAGMENT_BYTES = REQUEST_BYTES_MAX + 512 * 1024
const largePuts = count({ ci: 40, local: 40 })
const LARGE_BYTES = 100_000
const TXN_PUTS = 128
const TXN_VALUE_BYTES = 8000

void test('large revisions arrive in parts or whole', async (t) => {
  const server = await ServerProcess.start(t, { flags: [`--max-request-bytes=${REQUEST_BYTES_MAX}`] })
  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => kv.close())
  const model = new KvModel({ requestBytesMax: REQUEST_BYTES_MAX })
  const store: StoreRevision[] = []
  const call = async (made: KvCall): Promise<void> => {
    assert.notEqual(model.call(made).kind, 'error')
    store.push(newestRevision(model))
    const { answer } = await kv.call(made)
    assert.equal(answer.kind, made.kind)
  }
  let values = 0
  const value = (bytes: number): string => `${values++} `.padEnd(bytes, '.')
  const putMany = (): Promise<void> =>
    call({
      kind: 'txn',
      compare: [],
      success: Array.from({ length: TXN_PUTS }, (_, i) => {
        return { kind: 'put', key: `key ${i}`, value: value(TXN_VALUE_BYTES) } as const
      }),
      failure: [],
    })

  const watch = (ask: WatchAsk, isSlow = false): { ask: WatchAsk; stream: RawWatchStream } => {
    const stream = new RawWatchStream(t, server.endpoint)
    if (isSlow) stream.stream.pause()
    stream.send(watchCreate(ask))
    return { ask, stream }
  }
  const asks = [true, false].flatMap((fragment) =>
    [true, false].map((prevKv): WatchAsk => ({ ...EVERYTHING, startRevision: 1, fragment, prevKv })),
  )
  const live = asks.map((ask) => watch(ask))
  const slow = asks.map((ask) => watch(ask, true))
  await putMany()
  await putMany()
  for (let i = 0; i < largePuts; i++) {
    await call({ kind: 'put', key: `large ${i % 20}`, value: value(LARGE_BYTES) })
  }
  const late = asks.map((ask) => watch(ask))
  for (const { stream } of slow) stream.stream.resume()

  const truth = new WatchTruth(store)
  const all = [...live, ...slow, ...late]
  for (const { stream } of all) {
    await stream.until(
      'everything to be told',
      () => stream.answers.at(-1)?.events.at(-1)?.kv.modRevision === truth.revision,
      CATCH_UP_MS,
    )
  }
  checkWatches(
    all.map(({ ask, stream: { answers } }, i) => {
      return { name: `watch ${i}`, lives: [{ ask, answers, cancelAskedMs: undefined, isOpen: true }] }
    }),
    truth,
    { untilRevision: truth.revision },
  )
  for (const { ask, stream } of all) {
    const parts = stream.answers.filter(({ fragment }) => fragment).length
    // A single revision exceeds the limit only with prev_kv.
    if (ask.fragment && ask.prevKv) assert.ok(parts > 0, 'nothing was split')
    if (!ask.fragment) assert.equal(parts, 0)
    for (const [i, { events }] of stream.answers.entries()) {
      if (ask.fragment && events.length > 1) assert.ok((stream.sizes[i] ?? 0) < FRAGMENT_BYTES)
    }
  }
})
