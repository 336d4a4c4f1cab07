import assert from 'node:assert/strict'
import { test } from 'node:test'
import { textOf } from '@etcd-ts/api'
import { type Children, type FolderPart, readChildren } from '@etcd-ts/client/key-tools'
import { type Keys, prefix } from '@etcd-ts/client/web'
import { compareKeys } from '../../access/key-order.ts'
import { KeyTree } from './key-tree.ts'

/** A sorted keyspace that counts its reads. */
class Keyspace {
  readonly keys: string[]
  reads = 0

  constructor(keys: readonly string[]) {
    this.keys = keys.toSorted(compareKeys)
  }

  readonly read = (range: Keys, limit: number): Promise<string[]> => {
    this.reads++
    return Promise.resolve(this.#within(range).slice(0, limit))
  }

  readonly children = (folder: string, part: FolderPart): Promise<Children> =>
    readChildren(this.read, folder, part)

  readonly count = (paths: readonly string[]): Promise<number[]> =>
    Promise.resolve(paths.map((path) => this.#within(prefix(path)).length))

  #within({ from, to }: Keys): string[] {
    const [start, end] = [textOf(from), to && textOf(to)]
    return this.keys.filter(
      (key) => compareKeys(key, start) >= 0 && (end === undefined || compareKeys(key, end) < 0),
    )
  }
}

function shown(tree: KeyTree): string[] {
  return tree.rows.value.map(({ kind, path, prefixLength, level, count }) => {
    const name = kind === 'more' ? '...' : path.slice(prefixLength)
    return `${'  '.repeat(level - 1)}${name}${count === undefined ? '' : ` ${count}`}`
  })
}

test('keys are a tree over slashes, with and without one at the beginning', async () => {
  const tree = new KeyTree(new Keyspace(['/a/1', '/a/2', '/b', 'c/d/e', 'c//f', 'g', '/a']), '')
  await tree.start()
  assert.deepEqual(shown(tree), ['/a', '/a/ 2', '/b', 'c/ 2', 'g'])
  await tree.reveal('c/d/e')
  assert.deepEqual(shown(tree), ['/a', '/a/ 2', '/b', 'c/ 2', '  /f', '  d/ 1', '    e', 'g'])
  tree.close('c/')
  assert.deepEqual(shown(tree), ['/a', '/a/ 2', '/b', 'c/ 2', 'g'])
})

test('a prefix filter groups its keys into folders', async () => {
  const tree = new KeyTree(new Keyspace(['/conf/a', '/config/a', '/config/b', '/other']), '/conf')
  await tree.start()
  assert.deepEqual(shown(tree), ['/conf/ 1', '/config/ 2'])
})

test('the contents of a large subfolder are skipped', async () => {
  const many = Array.from({ length: 1000 }, (_, i) => `/many/${i}`)
  const keyspace = new Keyspace([...many, '/a/b', '/z/y', '/~'])
  const { children } = await readChildren(keyspace.read, '', { limit: 100 })
  assert.deepEqual(
    children.map(({ path }) => path),
    ['/a/', '/many/', '/z/', '/~'],
  )
  assert.equal(keyspace.reads, 2)
})

test('of many large folders, some are shown before the others are read', async () => {
  const keys = Array.from({ length: 2000 }, (_, i) => `/${1000 + Math.floor(i / 20)}/${i}`)
  const tree = new KeyTree(new Keyspace(keys), '')
  await tree.start()
  const before = tree.rows.value.length
  assert(before >= 8 && before < 100, `${before} rows`)
  while (tree.rows.value.some(({ kind }) => kind === 'more')) await tree.readMore('')
  assert.equal(tree.rows.value.length, 100)
})

test('a folder is read a page at a time', async () => {
  const tree = new KeyTree(new Keyspace(Array.from({ length: 250 }, (_, i) => `k${1000 + i}`)), '')
  await tree.start()
  assert.equal(tree.rows.value.length, 101)
  assert.equal(shown(tree).at(-1), '...')
  await tree.readMore('')
  await tree.readMore('')
  assert.equal(tree.rows.value.length, 250)
  assert.equal(shown(tree).at(-1), 'k1249')
})

test('watch events update the tree', async () => {
  const keyspace = new Keyspace(['/a/1', '/b/1', '/c'])
  const tree = new KeyTree(keyspace, '')
  await tree.start()
  await tree.open('/a/')
  keyspace.keys.splice(0, 3, '/a/0', '/a/1', '/d/1')
  const counted = new Promise<void>((resolve) => {
    const stop = tree.rows.subscribe((rows) => {
      if (rows.some(({ path }) => path === '/b/')) return
      resolve()
      queueMicrotask(() => stop())
    })
  })
  tree.apply([
    { key: '/a/0', isGone: false },
    { key: '/b/1', isGone: true },
    { key: '/c', isGone: true },
    { key: '/d/1', isGone: false },
  ])
  assert.deepEqual(shown(tree).slice(0, 3), ['/a/ 1', '  0', '  1'])
  await counted
  assert.deepEqual(shown(tree), ['/a/ 2', '  0', '  1', '/d/ 1'])
})

test('an open folder takes a bounded number of new keys and loads the rest on demand', async () => {
  const keyspace = new Keyspace(['/jobs/first'])
  const tree = new KeyTree(keyspace, '/jobs/')
  await tree.start()
  const created = Array.from({ length: 1200 }, (_, i) => `/jobs/${10_000 + i}`)
  keyspace.keys.unshift(...created)
  tree.apply(created.map((key) => ({ key, isGone: false })))
  const before = tree.rows.value.length
  assert(before < 1100, `${before} rows`)
  while (tree.rows.value.some(({ kind }) => kind === 'more')) await tree.readMore('/jobs/')
  assert.deepEqual(
    tree.rows.value.map(({ path }) => path),
    keyspace.keys,
  )
})

test('a folder that comes and goes while its parent loads does not stay', async () => {
  const tree = new KeyTree(new Keyspace(['/a/kept']), '/a/')
  const opened = tree.start()
  tree.apply([false, true].map((isGone) => ({ key: '/a/gone/1', isGone })))
  await opened
  await new Promise<void>((resolve) => {
    tree.rows.subscribe((rows) => void (rows.every(({ path }) => path !== '/a/gone/') && resolve()))
  })
})
