import assert from 'node:assert/strict'
import { test } from 'node:test'
import { V2Store } from './v2-store.ts'
import type { V2WatchOptions } from './watcher-hub.ts'

function openStore(): V2Store {
  return new V2Store({ nowNs: () => 0n })
}

function set(store: V2Store, path: string): void {
  store.set(path, { value: '', expirationNs: undefined })
}

const ONE: V2WatchOptions = { recursive: false, stream: false, sinceIndex: 0 }
const ALL: V2WatchOptions = { recursive: true, stream: true, sinceIndex: 0 }

// Each row: a watcher, a changed key, and whether the watcher is notified.
for (const { name, path, options, changed, isTold } of [
  { name: 'the key itself', path: '/1/a', options: ONE, changed: '/1/a', isTold: true },
  { name: 'a key below, asked for', path: '/1/a', options: ALL, changed: '/1/a/b/c', isTold: true },
  { name: 'a key below, not asked for', path: '/1/a', options: ONE, changed: '/1/a/b', isTold: false },
  { name: 'a key above', path: '/1/a/b', options: ALL, changed: '/1/a', isTold: false },
  { name: 'a key that begins alike', path: '/1/a', options: ALL, changed: '/1/ab', isTold: false },
  { name: 'a hidden key below', path: '/1/a', options: ALL, changed: '/1/a/_b/c', isTold: false },
  { name: 'a hidden key that is watched', path: '/1/a/_b', options: ALL, changed: '/1/a/_b/c', isTold: true },
  {
    name: 'an index that has not come',
    path: '/1/a',
    options: { ...ONE, sinceIndex: 5 },
    changed: '/1/a',
    isTold: false,
  },
])
  void test(`${isTold ? 'told' : 'not told'}: ${name}`, () => {
    const store = openStore()
    const watcher = store.watch(path, options)
    set(store, changed)
    assert.equal(watcher.take()?.node.key, isTold ? changed : undefined)
  })

void test('one that waits for one event ends with it, one that streams goes on', () => {
  const store = openStore()
  const one = store.watch('/1/a', ONE)
  const all = store.watch('/1/a', ALL)
  let calls = 0
  all.onReady = () => calls++
  set(store, '/1/a')
  set(store, '/1/a')
  assert.deepEqual([one.end, all.end, calls, store.stats.watchers], ['done', undefined, 2, 1])
  assert.equal(one.take()?.index, 1)
  assert.equal(one.take(), undefined)
  assert.deepEqual([all.take()?.index, all.take()?.index, all.take()], [1, 2, undefined])
  all.close()
  assert.deepEqual([all.end, store.stats.watchers], ['closed', 0])
})

void test('who is told of a removed directory is told, whatever of it was watched', () => {
  const store = openStore()
  set(store, '/1/dir/sub/key')
  const below = store.watch('/1/dir/sub/key', ONE)
  store.delete('/1/dir', { dir: false, recursive: true })
  assert.deepEqual(below.take()?.node, { key: '/1/dir', dir: true, modifiedIndex: 2, createdIndex: 1 })
})

void test('one that has a hundred events unread is cut off, and keeps these', () => {
  const store = openStore()
  const watcher = store.watch('/1/a', ALL)
  for (let i = 0; i < 150; i++) set(store, '/1/a')
  assert.deepEqual([watcher.end, store.stats.watchers], ['overrun', 0])
  let unread = 0
  while (watcher.take() !== undefined) unread++
  assert.equal(unread, 100)
})

void test('a snapshot ends all watchers, with an error', () => {
  const store = openStore()
  const watcher = store.watch('/1/a', ALL)
  store.restore(openStore().format())
  assert.deepEqual([watcher.end, watcher.error?.code], ['recovered', 400])
})
