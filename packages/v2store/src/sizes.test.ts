// @tier ci
// Everything that clients can make the store retain is bounded in bytes.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { HISTORY_BYTES_MAX } from './event-history.ts'
import { parseSnapshot } from './snapshot-parse.ts'
import { UNREAD_BYTES_MAX } from './unread-events.ts'
import { V2Code, V2Error } from './v2-error.ts'
import { V2Store } from './v2-store.ts'
import type { V2Watcher } from './watcher-hub.ts'

const MIB = 1024 * 1024
const LARGE = 'v'.repeat(MIB)
const openStore = (): V2Store => new V2Store({ nowNs: () => 0n })

/** The number of events that a watch can still reach. */
function historyLength(store: V2Store): number {
  for (let sinceIndex = store.index; sinceIndex > 0; sinceIndex--) {
    try {
      const event = store.watch('/1', { recursive: true, stream: false, sinceIndex }).take()
      assert.equal(event?.node.modifiedIndex, sinceIndex)
    } catch (error) {
      if (!(error instanceof V2Error && error.code === V2Code.eventIndexCleared)) throw error
      return store.index - sinceIndex
    }
  }
  return store.index
}

void test('the history has 1,000 events of ordinary size, and fewer large ones', () => {
  const store = openStore()
  const overwrite = (times: number, bytes: number): number => {
    const value = 'v'.repeat(bytes)
    for (let i = 0; i < times; i++) store.set('/1/a', { value })
    return historyLength(store)
  }
  assert.equal(overwrite(1100, 16 * 1024), 1000)
  assert.equal(overwrite(100, MIB), 16)
  assert.equal(overwrite(2, HISTORY_BYTES_MAX), 1)
  assert.equal(overwrite(500, 1), 499)
  const copy = openStore()
  copy.restore(store.format())
  assert.equal(historyLength(copy), 499)
  assert.equal(overwrite(700, 1), 1000)
})

void test('of a snapshot with a larger history, only the newest events are parsed', () => {
  const events = Array.from({ length: 40 }, (_, place) => {
    const index = ((place + 30) % 40) + 1
    return `{"action":"set","node":{"key":"/1/a","value":"${LARGE}","modifiedIndex":${index}}}`
  })
  const queue = `{"Events":[${events.join()}],"Size":40,"Front":10,"Back":10,"Capacity":40}`
  const json = `{"Root":{"Children":{}},"WatcherHub":{"EventHistory":{"Queue":${queue}}},"CurrentIndex":40}`
  const steps = parseSnapshot(Buffer.from(json))
  let step = steps.next()
  while (step.done !== true) step = steps.next()
  assert.equal(step.value.events.length, 33)
  const store = openStore()
  store.restore(step.value)
  assert.equal(historyLength(store), 32)
})

void test('watchers that do not read end when their events take too much memory, and others miss nothing', () => {
  const store = openStore()
  const watch = (path: string): V2Watcher =>
    store.watch(path, { recursive: true, stream: true, sinceIndex: 0 })
  const stalled = Array.from({ length: 20 }, (_, i) => watch(`/1/${i}`))
  const sharing = Array.from({ length: 50 }, () => watch('/1/19'))
  const reading = watch('/1')
  for (let i = 0; i < 200; i++) {
    const { index } = store.create(`/1/${Math.floor(i / 10)}`, { unique: true, value: LARGE })
    assert.equal(reading.take()?.index, index)
    const unread = stalled.reduce((sum, watcher) => sum + watcher.unread.length, 0)
    assert.ok(unread * MIB <= 1.25 * UNREAD_BYTES_MAX, `${unread} events`)
  }
  assert.deepEqual([stalled[0]!.end, stalled[0]!.take()], ['overrun', undefined])
  for (const watcher of sharing) assert.deepEqual([watcher.end, watcher.unread.length], [undefined, 10])
})

void test('the size follows random changes as `growth` predicts, and equals that of a restored copy', () => {
  let state = 1
  const below = (count: number): number => (state = (state * 48_271) % 0x7fff_ffff) % count
  const store = openStore()
  const empty = store.sizeBytes
  for (let step = 1; step <= 1000; step++) {
    const path = `/1/top/${Array.from({ length: 1 + below(3) }, () => 'n<'.repeat(1 + below(4))).join('/')}`
    const expirationNs = below(5) === 0 ? 10n ** 18n : undefined
    const options = {
      value: 'v中<'[below(3)]!.repeat(below(50)),
      dir: below(4) === 0,
      unique: below(9) === 0,
      expirationNs,
    }
    const action = below(10)
    const { sizeBytes: before, heapBytes } = store
    try {
      if (action < 5) {
        const growth = store.growth(path, options)
        if (options.unique) store.create(path, options)
        else store.set(path, options)
        assert.deepEqual(
          { sizeBytes: store.sizeBytes - before, heapBytes: store.heapBytes - heapBytes },
          growth,
        )
      } else if (action < 7) store.update(path, { ...options, refresh: below(2) === 0 })
      else if (action < 9) store.delete(path, { dir: true, recursive: true })
      else store.deleteExpired(10n ** 18n)
    } catch (error) {
      if (!(error instanceof V2Error)) throw error
      assert.equal(store.sizeBytes, before)
    }
    if (step % 50 > 0) continue
    const copy = openStore()
    copy.restore(store.format())
    assert.equal(copy.sizeBytes, store.sizeBytes)
    assert.equal(copy.heapBytes, store.heapBytes)
  }
  store.delete('/1/top', { dir: true, recursive: true })
  assert.equal(store.sizeBytes, empty)
})

void test('a value that is not Latin-1 counts two bytes a character', () => {
  const store = openStore()
  assert.equal(
    store.growth('/1/a', { value: `中${LARGE}` }).sizeBytes - store.growth('/1/a', { value: '' }).sizeBytes,
    2 * MIB + 2,
  )
})

void test('names, depth and values count for no less than they take in a snapshot', () => {
  const emptyBytes = openStore().format().length
  for (const unit of ['a', '<', '"', '\0', 'é', '中', '😀', '\udcff']) {
    for (const [path, value] of [
      [`/${unit.repeat(10_000)}`, ''],
      [`/${unit.repeat(100)}`.repeat(50), ''],
      ['/name'.repeat(2000), ''],
      ['/a', unit.repeat(10_000)],
    ] as const) {
      const store = openStore()
      store.set(`/1${path}`, { value })
      store.clearHistory()
      assert.ok(store.format().length - emptyBytes < store.sizeBytes, JSON.stringify(path.slice(0, 9) + unit))
    }
  }
})

void test('a history of escaped values fits in the 64 MiB that etcd 3.6 accepts', () => {
  const store = openStore()
  for (let i = 0; i < 10; i++) store.set('/1/a', { value: '\0'.repeat(MIB) })
  store.delete('/1/a', { dir: false, recursive: false })
  assert.ok(store.format().length < 64 * MIB)
})

// With work that is quadratic in the depth, this takes many minutes.
void test('a deep key is written beside its watcher, and a missing one reported, in linear time', () => {
  const store = openStore()
  const path = `/1${'/directory'.repeat(100_000)}`
  const watcher = store.watch(path, { recursive: true, stream: false, sinceIndex: 0 })
  store.set(`${path}/a`, { value: '' })
  assert.equal(watcher.take()?.index, 1)
  assert.throws(() => store.update(`${path}/b/c`, { value: '' }), { cause: `${path}/b` })
})
