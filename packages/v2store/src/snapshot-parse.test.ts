import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseSnapshot } from './snapshot-parse.ts'
import { V2Store } from './v2-store.ts'

function storeWith(paths: readonly string[]): V2Store {
  const store = new V2Store({ nowNs: () => 0n })
  for (const path of paths) store.set(path, { value: path, expirationNs: undefined })
  return store
}

function restored(json: string): V2Store {
  const store = storeWith([])
  store.restore(Buffer.from(json))
  return store
}

function throwsSyntaxError(read: () => unknown): boolean {
  try {
    read()
    return false
  } catch (error) {
    return error instanceof SyntaxError
  }
}

void test('a large directory is read in many steps', () => {
  const json = storeWith(Array.from({ length: 1000 }, (_, i) => `/1/dir/${i}`))
    .format()
    .toString()
  const steps = parseSnapshot(Buffer.from(json))
  let step = steps.next()
  let pauses = 0
  for (; step.done !== true; step = steps.next()) pauses++
  assert.ok(pauses >= 5, `${pauses} pauses`)
  const store = storeWith([])
  store.restore(step.value)
  assert.ok(store.format().toString() === json)
})

void test('names and values that look like JSON stay text, with any white space around them', () => {
  const names = ['Children', '__proto__', '"', '\\', '\\"}', '{[', ']},:', 'é😀']
  const json = storeWith(names.map((name) => `/1/${name}/${name}`))
    .format()
    .toString()
  assert.equal(restored(json).format().toString(), json)
  const spread = JSON.stringify(JSON.parse(json), undefined, '\t').replaceAll('\n', ' \r\n')
  assert.equal(restored(` ${spread}\n`).format().toString(), json)
})

void test('a tree may be deeper than the stack', () => {
  const depth = 20_000
  const json = `{"Root":${'{"Children":{"a":'.repeat(depth)}{"Value":"deep"}${'}}'.repeat(depth)}}`
  assert.equal(restored(json).get('/a'.repeat(depth), { recursive: false, sorted: false }).node.value, 'deep')
})

void test('files and directories expire after they were read', () => {
  const expiresNs = 1_700_000_000n * 10n ** 9n
  const before = storeWith(['/1/a/stays'])
  before.set('/1/a/file', { value: '', expirationNs: expiresNs })
  before.set('/1/a/dir', { value: '', dir: true, expirationNs: expiresNs })
  const store = restored(before.format().toString())
  for (const each of [before, store]) each.deleteExpired(expiresNs + 1n)
  assert.equal(store.stats.expireCount, 2)
  assert.equal(store.format().toString(), before.format().toString())
})

void test('an unsorted listing has numbers by value, then other names, then what is new', () => {
  const store = restored(storeWith(['/1/b', '/1/10', '/1/a', '/1/9']).format().toString())
  store.set('/1/0', { value: '', expirationNs: undefined })
  const { nodes = [] } = store.get('/1', { recursive: false, sorted: false }).node
  assert.equal(nodes.map(({ key }) => key).join(' '), '/1/9 /1/10 /1/a /1/b /1/0')
})

void test('a text that is cut or changed anywhere is refused if it is not JSON, and not called so if it is', () => {
  const json = '{"Root":{"Children":{"a":{"Children":{},"x":[1]},"b":{"Value":"\\"}"}}},"CurrentIndex":12}'
  for (let at = 0; at <= json.length; at++) {
    const head = json.slice(0, at)
    const changed = ['', '{', '}', '[', ']', ',', ':', '"', '\\', ' ', '1'].flatMap((put) => [
      head + put + json.slice(at),
      head + put + json.slice(at + 1),
    ])
    for (const text of [head, ...changed]) {
      if (throwsSyntaxError(() => JSON.parse(text))) assert.throws(() => restored(text), Error, text)
      else assert.ok(!throwsSyntaxError(() => restored(text)), text)
    }
  }
})

void test('of names that differ only in bytes that are not UTF-8, the last one counts, and the others leave no trace', () => {
  const before = storeWith(['/1/a\udcff', '/1/b'])
  before.set('/1/a\udcfe/below', { value: '', expirationNs: 1_700_000_000n * 10n ** 9n })
  const store = restored(before.format().toString())
  const { nodes = [] } = store.get('/1', { recursive: false, sorted: false }).node
  assert.equal(nodes.map(({ key }) => key).join(' '), '/1/a\ufffd /1/b')
  assert.equal(store.hasTtlNodes, false)
})
