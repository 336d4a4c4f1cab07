// Clients that do not read, and streams that are opened and forgotten. They cost little memory and do not
// hold up others.
import assert from 'node:assert/strict'
import { type ClientHttp2Session, connect } from 'node:http2'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import {
  GrpcKvClient,
  type HistoryCall,
  HttpClient,
  type Scope,
  type SeenRevision,
  ServerProcess,
  WatchTruth,
  Workload,
  checkRevisions,
  count,
  eventually,
  freeAfter,
  isScaled,
  mixedSteps,
  ourServer,
  seenRevisions,
  tier,
  watchCreate,
} from '@etcd-ts/testkit'
import { CATCH_UP_MS, SOON_MS, faultFlags } from '../common/cluster-faults.ts'
import { arbitraryMoment } from '../common/moments.ts'
import { MEBIBYTE, memoryBytes } from '../common/process-memory.ts'
import { RawWatchStream } from './raw-watch-stream.ts'
import { UnreadConnection } from './unread-connection.ts'
import { EVERYTHING, checkTold, recorderOf } from './watch-run.ts'

const stallMs = count({ ci: 3000, local: 800 })
const streams = count({ ci: 2000, local: 500, long: 10_000 })
const STALLED = 20
const UNREAD = 5
const WATCHERS_OF_UNREAD = 20
const VALUE_BYTES = 4000
/** By how much the member's memory may grow, for clients and for garbage of its own. */
const MORE_BYTES_MAX = 96 * MEBIBYTE

// When they read again, they receive everything, or an error that it has been compacted.
void test(`${STALLED + UNREAD} clients stop reading for ${stallMs} ms, and others do not notice`, async (t) => {
  // A short log, because the member keeps it in memory.
  const server = await ServerProcess.start(t, { flags: faultFlags(ourServer()) })
  const reader = recorderOf(t, server)
  const live = await reader.watching('live', { ...EVERYTHING, startRevision: 1 })
  const workload = Workload.start(t, {
    endpoints: () => [server.endpoint],
    step: mixedSteps({ valueBytes: VALUE_BYTES, txnPutsMax: 3 }),
    clients: 8,
    pauseMsMax: 8,
  })
  await workload.acknowledged(500, SOON_MS)
  const before = memoryBytes(server.pid, 'anonymous') ?? 0
  const stalled = Array.from({ length: STALLED }, (_, i) => {
    const recorder = recorderOf(t, server)
    recorder.pause()
    // Some watchers are behind from the start, others fall behind because they do not read.
    const ask = { ...EVERYTHING, startRevision: i % 4 < 2 ? 1 : 0, prevKv: i % 2 === 0 }
    return { recorder, watch: recorder.watch(`stalled ${i}`, ask) }
  })
  for (let i = 0; i < UNREAD; i++) {
    const unread = await UnreadConnection.open(t, server.clientPort)
    for (let k = 0; k < WATCHERS_OF_UNREAD; k++) unread.send(watchCreate({ ...EVERYTHING, startRevision: 1 }))
  }
  let most = before
  let told = 0
  for (const endMs = performance.now() + stallMs; performance.now() < endMs;) {
    await arbitraryMoment(200)
    most = Math.max(most, memoryBytes(server.pid, 'anonymous') ?? 0)
    // The reading watchers must get a write's event before the stalled ones resume.
    const value = String(told++)
    await workload.call(server.endpoint, { kind: 'put', key: 'k/told', value }, SOON_MS)
    const isTold = (): boolean => live.events.findLast(({ kv }) => kv.key === 'k/told')?.kv.value === value
    await reader.until('the event', isTold, SOON_MS)
  }
  const [early, late] = [stalled.slice(0, STALLED / 2), stalled.slice(STALLED / 2)]
  for (const { recorder } of early) recorder.resume()
  for (const { recorder, watch } of early) {
    await recorder.until(
      'what was held up',
      () => watch.nextRevision >= live.nextRevision - 1000,
      CATCH_UP_MS,
    )
  }
  await workload.stop()
  const last = live.nextRevision - 1
  const compaction = { revision: last, calledMs: performance.now() }
  await workload.call(server.endpoint, { kind: 'compact', revision: BigInt(last), physical: true })
  for (const { recorder } of late) recorder.resume()
  await workload.call(server.endpoint, { kind: 'put', key: 'k/end', value: 'end' })
  for (const { recorder, watch } of [...stalled, { recorder: reader, watch: live }]) {
    await recorder.until('the end', () => watch.events.at(-1)?.kv.key === 'k/end', CATCH_UP_MS)
  }

  const grown = (most - before) / MEBIBYTE
  const store = seenRevisions(live.answers)
  checkRevisions(workload.history.calls, store, { inOrder: true })
  const truth = new WatchTruth(store)
  const report = await checkTold([reader, ...stalled.map(({ recorder }) => recorder)], truth, [compaction])
  const p99 = delayMs(workload.history.calls, store, 0.99)
  t.diagnostic(
    `${truth.revision} revisions, ${JSON.stringify(report)}, ${grown.toFixed(0)} MiB more, ` +
      `events came ${p99.toFixed(0)} ms after the write (p99)`,
  )
  assert.ok(grown * MEBIBYTE < MORE_BYTES_MAX, `${grown.toFixed(0)} MiB more`)
})

/** A quantile of the latency from a write's response to its event. */
function delayMs(calls: readonly HistoryCall[], seen: readonly SeenRevision[], part: number): number {
  const seenMs = new Map(seen.map((each) => [each.revision, each.seenMs]))
  const delays = calls.flatMap(({ outcome, endedMs }) => {
    const isWrite = outcome.kind === 'answered' && outcome.answer.kind === 'put'
    const toldMs = isWrite ? seenMs.get(outcome.answer.revision) : undefined
    return toldMs === undefined ? [] : [toldMs - endedMs]
  })
  return delays.toSorted((a, b) => a - b)[Math.floor(delays.length * part)] ?? 0
}

/** The numbers of streams and watchers, from a server's metrics. */
async function watchGauges(http: HttpClient): Promise<{ streams: number; watchers: number }> {
  const { body } = await http.get('/metrics')
  const value = (name: string): number => Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(body)?.[1] ?? NaN)
  return {
    streams: value('etcd_debugging_mvcc_watch_stream_total'),
    watchers: value('etcd_debugging_mvcc_watcher_total'),
  }
}

/** Watch streams over a few connections; half of them stay empty, the others have one watcher each. */
async function openStreams(scope: Scope, url: string, howMany: number): Promise<ClientHttp2Session[]> {
  const sessions = Array.from({ length: 10 }, () => connect(url))
  freeAfter(scope, () => {
    for (const session of sessions) session.destroy()
  })
  const message = etcdserverpb.WatchRequest.encode(watchCreate({ key: 'idle' }))
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(message.length, 1)
  const request = Buffer.concat([prefix, message])
  await Promise.all(
    Array.from({ length: howMany }, (_, i) => {
      const stream = sessions[i % sessions.length]!.request({
        ':method': 'POST',
        ':path': etcdserverpb.WatchService.Watch.path,
        'content-type': 'application/grpc',
        te: 'trailers',
      })
      stream.on('error', () => undefined) // of `destroy`
      if (i % 2 === 0) return Promise.resolve()
      stream.write(request)
      return new Promise((resolve) => stream.once('data', resolve))
    }),
  )
  return sessions
}

void test(
  `${streams} idle streams cost little, and leave nothing behind`,
  tier('long', isScaled),
  async (t) => {
    const server = await ServerProcess.start(t)
    const http = new HttpClient(server.clientUrl)
    const kv = new GrpcKvClient(server.endpoint)
    freeAfter(t, () => {
      http.close()
      kv.close()
    })
    const idle = await watchGauges(http)
    const before = memoryBytes(server.pid, 'anonymous') ?? 0
    const grown: number[] = []
    for (let wave = 0; wave < 2; wave++) {
      const sessions = await openStreams(t, server.clientUrl, streams)
      await eventually('all streams', SOON_MS, async () => {
        const gauges = await watchGauges(http)
        return gauges.watchers === streams / 2 ? true : undefined
      })
      grown.push(((memoryBytes(server.pid, 'anonymous') ?? 0) - before) / MEBIBYTE)
      // Another client watches and writes, while all of them stay open.
      const stream = new RawWatchStream(t, server.endpoint)
      stream.send(watchCreate({ key: 'other' }))
      await stream.until('the watcher', () => stream.answers.length > 0)
      await kv.call({ kind: 'put', key: 'other', value: '' })
      await kv.call({ kind: 'put', key: 'idle', value: '' })
      await stream.until('the event', () => stream.eventsOf(0n).length > 0)
      stream.stream.cancel()
      for (const session of sessions) session.destroy()
      await eventually('all streams to be gone', SOON_MS, async () => {
        const gauges = await watchGauges(http)
        return gauges.streams === idle.streams && gauges.watchers === idle.watchers ? true : undefined
      })
    }
    t.diagnostic(`${grown.map((more) => more.toFixed(0)).join(', then ')} MiB more`)
    assert.ok(
      grown.every((more) => more < 50 + 0.015 * streams),
      `${grown.join(', ')} MiB more`,
    )
  },
)

// The Go client puts all of its watchers on one stream.
void test('one stream serves 15,000 watchers', tier('long'), async (t) => {
  const server = await ServerProcess.start(t)
  const stream = new RawWatchStream(t, server.endpoint)
  const kv = new GrpcKvClient(server.endpoint)
  freeAfter(t, () => kv.close())
  const watchers = 15_000
  for (let i = 1; i <= watchers; i++) stream.send(watchCreate({ key: `key ${i}` }))
  await stream.until('all responses', () => stream.answers.length === watchers)
  assert.ok(stream.answers.every(({ canceled }) => !canceled))
  await kv.call({ kind: 'put', key: `key ${watchers}`, value: '' })
  await stream.until('the event of the last one', () => stream.answers.length > watchers)
})
