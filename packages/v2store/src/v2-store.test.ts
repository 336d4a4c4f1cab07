import assert from 'node:assert/strict'
import { test } from 'node:test'
import { V2Code, V2Error } from './v2-error.ts'
import { V2Store } from './v2-store.ts'

const SECOND_NS = 1_000_000_000n
const NOW_NS = 1_700_000_000n * SECOND_NS

function openStore(nowNs: () => bigint = () => NOW_NS): V2Store {
  return new V2Store({ nowNs })
}

function file(value: string, expirationNs?: bigint): { value: string; expirationNs: bigint | undefined } {
  return { value, expirationNs }
}

/** The code of the error that `run` throws, its cause, and its index. */
function refusal(run: () => unknown): [code: number, cause: string, index: number] {
  try {
    run()
  } catch (error) {
    if (error instanceof V2Error) return [error.code, error.cause, error.index]
    throw error
  }
  throw new Error('it was done')
}

void test('a new store has no index, and places for the cluster and its users', () => {
  const store = openStore()
  assert.equal(store.index, 0)
  assert.deepEqual(store.namesIn('/').toSorted(), ['0', '1'])
})

void test('every change has the next index; a node keeps the one that made it', () => {
  const store = openStore()
  store.set('/1/a', file('one'))
  const { action, node, prevNode } = store.update('/1/a', file('two'))
  assert.equal(action, 'update')
  assert.deepEqual(node, { key: '/1/a', value: 'two', modifiedIndex: 2, createdIndex: 1 })
  assert.deepEqual(prevNode, { key: '/1/a', value: 'one', modifiedIndex: 1, createdIndex: 1 })
  const replaced = store.set('/1/a', file('three'))
  assert.deepEqual([replaced.node.createdIndex, replaced.node.modifiedIndex], [3, 3])
  assert.equal(store.index, 3)
})

void test('missing directories are made on the way, with the index of what is in them', () => {
  const store = openStore()
  store.set('/1/other', file(''))
  store.create('/1/x/y/z', file('deep'))
  const { node } = store.get('/1/x', { recursive: true, sorted: true })
  assert.deepEqual(node, {
    key: '/1/x',
    dir: true,
    modifiedIndex: 2,
    createdIndex: 2,
    nodes: [
      {
        key: '/1/x/y',
        dir: true,
        modifiedIndex: 2,
        createdIndex: 2,
        nodes: [{ key: '/1/x/y/z', value: 'deep', modifiedIndex: 2, createdIndex: 2 }],
      },
    ],
  })
})

void test('in-order keys are named by their index', () => {
  const store = openStore()
  store.set('/1/a', file(''))
  const { node } = store.create('/1/queue', { ...file('job'), unique: true })
  assert.equal(node.key, '/1/queue/00000000000000000002')
})

void test('directories are listed by the bytes of their names, without hidden ones', () => {
  const store = openStore()
  for (const name of ['b', 'é', 'B', '_hidden', '\u{10000}', '\uffff', 'a']) store.set(`/1/${name}`, file(''))
  const { node } = store.get('/1', { recursive: false, sorted: true })
  assert.deepEqual(
    node.nodes?.map(({ key }) => key.slice(3)),
    ['B', 'a', 'b', 'é', '\uffff', '\u{10000}'],
  )
  assert.equal(store.get('/1/_hidden', { recursive: false, sorted: false }).node.key, '/1/_hidden')
})

void test('directories that are not sorted are listed by age, also after a snapshot', () => {
  const store = openStore()
  const listed = (): string[] | undefined =>
    store.get('/1', { recursive: false, sorted: false }).node.nodes?.map(({ key }) => key.slice(3))
  for (const name of ['c', 'a', '10', 'b', '9']) store.set(`/1/${name}`, file(''))
  store.update('/1/a', file('changed'))
  store.set('/1/c', file('replaced'))
  assert.deepEqual(listed(), ['a', '10', 'b', '9', 'c'])
  // A snapshot does not record insertion order.
  store.restore(store.format())
  store.set('/1/0', file(''))
  assert.deepEqual(listed(), ['9', '10', 'a', 'b', 'c', '0'])
})

// Each row is a failing call on a store at index 3, which holds /1/file and /1/dir with one file.
for (const { name, call, expected } of [
  { name: 'get of nothing', call: (s) => s.get('/1/no/more', FLAT), expected: [V2Code.keyNotFound, '/1/no'] },
  {
    name: 'get below a file',
    call: (s) => s.get('/1/file/x', FLAT),
    expected: [V2Code.notDirectory, '/1/file'],
  },
  {
    name: 'create again',
    call: (s) => s.create('/1/file', file('')),
    expected: [V2Code.nodeExists, '/1/file'],
  },
  {
    name: 'set of a directory',
    call: (s) => s.set('/1/dir', file('')),
    expected: [V2Code.notFile, '/1/dir'],
  },
  {
    name: 'set below a file',
    call: (s) => s.set('/1/file/x', file('')),
    expected: [V2Code.notDirectory, '/1/file'],
  },
  { name: 'set of the root', call: (s) => s.set('/1', file('')), expected: [V2Code.rootReadOnly, '/'] },
  {
    name: 'refresh of nothing',
    call: (s) => s.set('/1/no', { ...file(''), refresh: true }),
    expected: [V2Code.keyNotFound, '/1/no'],
  },
  {
    name: 'update of nothing',
    call: (s) => s.update('/1/no', file('')),
    expected: [V2Code.keyNotFound, '/1/no'],
  },
  {
    name: 'a value for a directory',
    call: (s) => s.update('/1/dir', file('x')),
    expected: [V2Code.notFile, '/1/dir'],
  },
  {
    name: 'delete of a directory',
    call: (s) => s.delete('/1/dir', PLAIN),
    expected: [V2Code.notFile, '/1/dir'],
  },
  {
    name: 'delete of one that is not empty',
    call: (s) => s.delete('/1/dir', { dir: true, recursive: false }),
    expected: [V2Code.directoryNotEmpty, '/1/dir'],
  },
  { name: 'delete of the root', call: (s) => s.delete('/1', PLAIN), expected: [V2Code.rootReadOnly, '/'] },
  {
    name: 'another value and index',
    call: (s) => s.compareAndSwap('/1/file', { ...file('x'), prevValue: 'b', prevIndex: 9n }),
    expected: [V2Code.compareFailed, '[b != a] [9 != 1]'],
  },
  {
    name: 'swap of a directory',
    call: (s) => s.compareAndSwap('/1/dir', { ...file('x'), prevValue: 'b', prevIndex: 0n }),
    expected: [V2Code.notFile, '/1/dir'],
  },
  {
    name: 'compare and delete of nothing',
    call: (s) => s.compareAndDelete('/1/no', { prevValue: 'b', prevIndex: 0n }),
    expected: [V2Code.keyNotFound, '/1/no'],
  },
] satisfies { name: string; call: (store: V2Store) => unknown; expected: [number, string] }[]) {
  void test(`refused, and nothing changes: ${name}`, () => {
    const store = openStore()
    store.set('/1/file', file('a'))
    store.set('/1/dir', { ...file(''), dir: true })
    store.set('/1/dir/x', file(''))
    const before = store
      .format()
      .toString()
      .replace(/"Stats":\{[^}]*\}/, '')
    assert.deepEqual(
      refusal(() => call(store)),
      [...expected, 3],
    )
    assert.equal(
      store
        .format()
        .toString()
        .replace(/"Stats":\{[^}]*\}/, ''),
      before,
    )
  })
}

const FLAT = { recursive: false, sorted: false }
const PLAIN = { dir: false, recursive: false }

void test('a file that is as expected is swapped and deleted', () => {
  const store = openStore()
  store.set('/1/a', file('one'))
  const swapped = store.compareAndSwap('/1/a', { ...file('two'), prevValue: 'one', prevIndex: 1n })
  assert.deepEqual(
    [swapped.action, swapped.node.value, swapped.node.createdIndex],
    ['compareAndSwap', 'two', 1],
  )
  const deleted = store.compareAndDelete('/1/a', { prevValue: '', prevIndex: 2n })
  assert.deepEqual(deleted.node, { key: '/1/a', modifiedIndex: 3, createdIndex: 1 })
  assert.equal(deleted.prevNode?.value, 'two')
})

void test('lives end in their order, each with an index of its own, and take with them what is below', () => {
  const store = openStore()
  store.set('/1/later', file('', NOW_NS + 2n * SECOND_NS))
  store.set('/1/dir', { ...file('', NOW_NS + SECOND_NS), dir: true })
  store.set('/1/dir/x', file('', NOW_NS + 3n * SECOND_NS))
  store.set('/1/stays', file(''))
  const watcher = store.watch('/1', { recursive: true, stream: true, sinceIndex: 0 })
  store.deleteExpired(NOW_NS)
  assert.equal(watcher.take(), undefined)
  store.deleteExpired(NOW_NS + 2n * SECOND_NS)
  const told = [watcher.take(), watcher.take(), watcher.take()]
  assert.deepEqual(
    told.map((event) => event && [event.action, event.node.key, event.node.modifiedIndex]),
    [['expire', '/1/dir', 5], ['expire', '/1/later', 6], undefined],
  )
  assert.equal(store.hasTtlNodes, false)
  assert.equal(store.stats.expireCount, 2)
})

void test('what is left of a life is shown in seconds, rounded up', () => {
  let nowNs = NOW_NS
  const store = openStore(() => nowNs)
  store.set('/1/a', file('', NOW_NS + 10n * SECOND_NS))
  nowNs += SECOND_NS / 2n
  assert.equal(store.get('/1/a', FLAT).node.ttl, 10)
  nowNs += SECOND_NS
  assert.equal(store.get('/1/a', FLAT).node.ttl, 9)
})

void test('a new life without a new value is told to nobody', () => {
  const store = openStore()
  store.set('/1/a', file('kept', NOW_NS + SECOND_NS))
  const watcher = store.watch('/1/a', { recursive: false, stream: true, sinceIndex: 0 })
  store.update('/1/a', { ...file('', NOW_NS + 9n * SECOND_NS), refresh: true })
  assert.equal(watcher.take(), undefined)
  assert.deepEqual([store.get('/1/a', FLAT).node.value, store.index], ['kept', 2])
})

void test('an image is not changed by what comes after it', () => {
  const store = openStore()
  for (let i = 0; i < 50; i++) store.set(`/1/dir/${i}`, file(String(i)))
  const before = store.format().toString()
  const image = store.image()
  store.delete('/1/dir', { dir: false, recursive: true })
  store.set('/1/dir/new', file(''))
  assert.equal([...image.chunks()].join(''), before)
})

void test('what was written is read back: tree, history, lives and counts', () => {
  const store = openStore()
  store.set('/1/a', file('"\u2028é', NOW_NS + SECOND_NS))
  store.set('/1/dir', { ...file(''), dir: true })
  for (let i = 0; i < 1100; i++) store.set('/1/many', file(String(i)))
  const copy = openStore()
  copy.restore(store.format())
  const treeOf = (text: string): string => text.slice(0, text.indexOf(',"WatcherHub"'))
  assert.equal(treeOf(copy.format().toString()), treeOf(store.format().toString()))
  assert.deepEqual(copy.stats, store.stats)
  // A restored history starts with its oldest event, and keeps that order when it is saved again.
  const again = openStore()
  again.restore(copy.format())
  assert.ok(again.format().toString() === copy.format().toString())
  assert.equal(copy.hasTtlNodes, true)
  const wanted = { recursive: false, stream: false, sinceIndex: 500 }
  assert.equal(copy.watch('/1/many', wanted).take()?.node.value, '497')
  assert.deepEqual(
    refusal(() => copy.watch('/1/many', { ...wanted, sinceIndex: 5 })),
    [V2Code.eventIndexCleared, 'the requested history has been cleared [103/5]', 1102],
  )
})

for (const { name, text, error } of [
  { name: 'no JSON', text: 'x', error: SyntaxError },
  { name: 'no tree', text: '{"Root":{"Children":null}}', error: /contains no tree/ },
  {
    name: 'an index that is no number',
    text: '{"Root":{"Children":{}},"CurrentIndex":"5"}',
    error: /"5" where a number belongs/,
  },
  {
    name: 'a time in another form',
    text: '{"Root":{"Children":{"a":{"ExpireTime":"soon","Children":null}}}}',
    error: /invalid time: soon/,
  },
  {
    name: 'fewer events than it says',
    text: '{"Root":{"Children":{}},"WatcherHub":{"EventHistory":{"Queue":{"Events":[],"Size":1,"Front":0,"Capacity":1000}}}}',
    error: /fewer events than it says/,
  },
])
  void test(`refused, and nothing changes: a snapshot with ${name}`, () => {
    const store = openStore()
    store.set('/1/a', file('kept'))
    const before = store.format().toString()
    assert.throws(() => store.restore(Buffer.from(text)), error)
    assert.equal(store.format().toString(), before)
  })

void test('a watch finds past events on both sides of skipped indexes', () => {
  const store = openStore()
  store.set('/1/a', file('1'))
  store.set('/1/a', file('2'))
  store.skipTo(50)
  store.set('/1/a', file('3'))
  store.skipTo(10)
  store.set('/1/a', file('4'))
  const found = [1, 2, 3, 51, 52, 53].map((sinceIndex) => {
    return store.watch('/1/a', { recursive: false, stream: false, sinceIndex }).unread[0]?.index
  })
  assert.deepEqual(found, [1, 2, 51, 51, 52, undefined])
})

void test('the events that a backup needs outlast the history of watches, up to a limit', () => {
  const store = new V2Store({ nowNs: () => 0n })
  const write = (count: number, value: string): void => {
    for (let i = 0; i < count; i++) store.set('/1/key', { value })
  }
  write(1, '')
  store.keepEventsAfter(1)
  write(5000, 'small')
  assert.equal(store.eventsAfter(1)?.length, 5000)
  store.keepEventsAfter(2001)
  assert.deepEqual([store.eventsAfter(2000), store.eventsAfter(2001)?.length], [undefined, 3000])
  write(5000, 'large'.repeat(2000))
  assert.equal(store.eventsAfter(2001), undefined)
})
