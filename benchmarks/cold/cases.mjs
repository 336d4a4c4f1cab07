// @ts-check
// What is measured. A case prepares with the database cached, evicts it, and then measures.
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { inParallel } from '../fill.mjs'
import { percentile } from '../loads.mjs'
import { time } from '../table.mjs'
import { Store, key, rangeOf } from './store.mjs'
import { medianAndLongest, secondsSince } from './trial.mjs'

/** @typedef {Awaited<ReturnType<typeof import('./trial.mjs').startTrial>>} Trial */
/** @typedef {import('./trial.mjs').Figures} Figures */
/** @typedef {(trial: Trial) => Promise<Figures>} Run */

const { CompareResult, CompareTarget, KVService, MaintenanceService } = etcdserverpb
const LISTS = 40
const LIST_KEYS = 100
const DELETED_KEYS = 2000
const WRITES = 1500
const WARM_UP = { iops: 500, seconds: 8, clients: 4 }
const TYPICAL = { perSecond: 200, seconds: 8, hotKeys: 1000, coldEvery: 20, listEvery: 200, listKeys: 500 }
const MANY = { watchers: 1000, puts: 3000, clients: 100 }
const LIVE_PUT_EVERY_MS = 20
/** With fewer, the lists would overlap. */
export const KEYS_MIN = LISTS * LIST_KEYS

/** A case that needs no preparation. @type {(work: (trial: Trial) => Promise<unknown>) => Run} */
const cold = (work) => (trial) => {
  trial.evict()
  return trial.measure(async () => void (await work(trial)))
}

/** @param {Store} store @param {number} n */
const list = (store, n) => store.call(KVService.Range, rangeOf(n * LIST_KEYS, LIST_KEYS))
/** @param {Store} store */
const listsIn = (store) => Math.floor(store.keys / LIST_KEYS)

const lists = cold(({ store, settle }) =>
  settle(store.sample(LISTS, listsIn(store)).map((n) => list(store, n))),
)

/** @type {Run} */
async function deletion({ store, evict, measure, settle }) {
  const range = rangeOf(0, DELETED_KEYS)
  const received = await store.watch(range)
  evict()
  return measure(async () => {
    await settle([store.call(KVService.DeleteRange, range)])
    await received(DELETED_KEYS)
  })
}

/** The steady load of go-client/workload, with a hot set of keys. @type {Run} */
async function typical({ store, evict, measure, settle }) {
  const { perSecond, seconds, hotKeys, coldEvery, listEvery, listKeys } = TYPICAL
  const revisions = await store.modRevisions()
  /** @param {number} n */
  const update = async (n) => {
    const { succeeded, header } = await store.guardedUpdate(n, revisions[n] ?? 0)
    if (succeeded) revisions[n] = header?.revision ?? 0
  }
  evict()
  await Promise.all(store.sample(hotKeys, hotKeys).map(update))
  await store.call(KVService.Range, rangeOf(0, hotKeys))
  await store.watch(rangeOf(0, store.keys))
  /** @param {number} i */
  const send = (i) => {
    if (i % listEvery === listEvery - 1) return store.call(KVService.Range, rangeOf(0, listKeys))
    const n = i % coldEvery === 0 ? hotKeys + store.random(store.keys - hotKeys) : store.random(hotKeys)
    return store.random(2) === 0 ? store.call(KVService.Range, { key: key(n) }) : update(n)
  }
  return measure(async () => {
    /** @type {number[]} */
    const times = []
    const requests = []
    const began = performance.now()
    for (let i = 0; i < perSecond * seconds; i++) {
      const earlyMs = began + (i * 1000) / perSecond - performance.now()
      if (earlyMs > 0) await sleep(earlyMs)
      const sentMs = performance.now()
      requests.push(settle([send(i)]).then(() => times.push(performance.now() - sentMs)))
    }
    await Promise.all(requests)
    times.sort((a, b) => a - b)
    return { 'p50, p99, longest': [0.5, 0.99, 1].map((at) => time(percentile(times, at) * 1000)).join(', ') }
  })
}

/** One client replays the updates since the compaction, while another watches a hot key. @type {Run} */
async function replay({ cluster, dataSet, store, evict, measure }) {
  const other = new Store(cluster, store.keys, 3)
  const live = Buffer.from('live')
  const put = () => other.call(KVService.Put, { key: live, value: Buffer.from(String(performance.now())) })
  evict()
  await put()
  /** @type {number[]} */
  const delays = []
  const receivedLive = await other.watch({ key: live }, ({ kv }) =>
    delays.push(performance.now() - Number(Buffer.from(kv?.value ?? []).toString())),
  )
  return measure(async () => {
    const puts = [Promise.allSettled([put()])]
    const timer = setInterval(() => puts.push(Promise.allSettled([put()])), LIVE_PUT_EVERY_MS)
    const began = performance.now()
    const startRevision = BigInt(dataSet.compactRevision + 1)
    const received = await store.watch({ ...rangeOf(0, store.keys), startRevision })
    await received(dataSet.updates)
    const replayTime = secondsSince(began)
    clearInterval(timer)
    await receivedLive((await Promise.all(puts)).filter(([{ status }]) => status === 'fulfilled').length)
    return { time: replayTime, 'from a put to its live event: median, longest': medianAndLongest(delays) }
  })
}

/** The watchers share a stream, and each has a range of its own. @type {Run} */
async function manyWatchers({ store, evict, measure, settle }) {
  const keysEach = Math.floor(store.keys / MANY.watchers)
  const ranges = Array.from({ length: MANY.watchers }, (_, i) => rangeOf(i * keysEach, keysEach))
  const numbers = store.sample(MANY.puts, MANY.watchers * keysEach)
  const received = await store.watch(ranges)
  evict()
  return measure(async () => {
    await inParallel(numbers.length, MANY.clients, (/** @type {number} */ i) =>
      settle([store.call(KVService.Put, store.putOf(numbers[i] ?? 0))]),
    )
    const writtenMs = performance.now()
    await received(numbers.length)
    return { 'from the last put to the last event': secondsSince(writtenMs) }
  })
}

/** @type {Run} */
function warmUp({ store, evict, measure, settle }) {
  evict()
  return measure(async () => {
    const endMs = performance.now() + WARM_UP.seconds * 1000
    const hasTime = () => performance.now() < endMs
    let finished = 0
    const client = async () => {
      while (hasTime())
        await settle([list(store, store.random(listsIn(store))).then(() => hasTime() && finished++)])
    }
    await Promise.all(Array.from({ length: WARM_UP.clients }, client))
    return { [`lists finished in ${WARM_UP.seconds} s`]: String(finished) }
  })
}

/** Concurrent writes to different keys. @type {(write: (store: Store, n: number, modRevision: number) => Promise<unknown>) => Run} */
const writes =
  (write) =>
  async ({ store, evict, measure, settle }) => {
    const revisions = await store.modRevisions()
    const numbers = store.sample(WRITES)
    evict()
    return measure(() => settle(numbers.map((n) => write(store, n, revisions[n] ?? 0))))
  }

/** @param {Store} store @param {number} n */
const compareValue = (store, n) =>
  store.call(KVService.Txn, {
    compare: [
      {
        key: key(n),
        target: CompareTarget.VALUE,
        result: CompareResult.NOT_EQUAL,
        targetUnion: { case: 'value', value: Buffer.from('other') },
      },
    ],
    success: [{ request: { case: 'requestPut', value: store.putOf(n) } }],
  })

/** The other members stay warm. @type {Run} */
const start = ({ cluster, measure }) =>
  measure(async () => void (await cluster.startMember(cluster.members.at(-1))))
const backup = cold(({ store }) => store.backUp())
const compaction = cold(async ({ store }) =>
  store.call(KVService.Compact, { revision: BigInt(await store.revision()), physical: true }),
)

/** @type {({ name: string, run: Run } & import('./trial.mjs').Conditions)[]} */
export const cases = [
  { name: '40 lists of 100 keys', run: lists },
  { name: 'deletion of 2,000 watched keys', run: deletion },
  { name: 'typical load, a twentieth cold', run: typical },
  { name: 'replay beside a live watcher', run: replay },
  { name: '1,000 watchers with prev_kv', run: manyWatchers },
  { name: 'warm-up at 500 IOPS, file fits', run: warmUp, fits: true, iops: WARM_UP.iops },
  {
    name: 'apply: 1,500 puts with prev_kv',
    run: writes((store, n) => store.call(KVService.Put, { ...store.putOf(n), prevKv: true })),
  },
  {
    name: 'apply: 1,500 guarded updates that succeed',
    run: writes((store, n, revision) => store.guardedUpdate(n, revision)),
  },
  {
    name: 'apply: 1,500 guarded updates that conflict',
    run: writes((store, n, revision) => store.guardedUpdate(n, revision - 1)),
  },
  { name: 'apply: 1,500 value compares', run: writes(compareValue) },
  { name: 'start, file fits', run: start, isStart: true, fits: true },
  { name: 'start, file does not fit', run: start, isStart: true },
  { name: 'backup, file fits', run: backup, fits: true },
  { name: 'backup, file does not fit', run: backup },
  { name: 'HashKV', run: cold(({ store }) => store.call(MaintenanceService.HashKV, {})) },
  { name: 'compaction', run: compaction },
  { name: 'defragmentation', run: cold(({ store }) => store.call(MaintenanceService.Defragment, {})) },
]
