import assert from 'node:assert/strict'
import { test } from 'node:test'
import { everything, type Store, type Watch } from '@etcd-ts/client'
import { ClientLink, inCi, ServerProcess } from '@etcd-ts/testkit'
import { cutEverywhere } from './cuts.ts'
import { onServers } from './on-servers.ts'

/** Compactions, each while a watch is cut off. */
const COMPACTIONS = inCi ? 40 : 8

/** A watch's events up to a revision, one line each. */
async function told(watch: Watch<string>, last: number): Promise<string[]> {
  const lines: string[] = []
  for await (const { revision, events, gap } of watch) {
    const changes = events.map(({ type, key, value }) => `${type} ${key} ${value ?? ''}`.trimEnd())
    lines.push(`${revision}: ${gap ? 'gap' : changes.join(', ')}`)
    if (revision >= last) return lines
  }
  throw new Error(`the watch ended before revision ${last}`)
}

/**
 * Makes one change of each kind.
 * @returns the first and last revision, and the expected events
 */
async function change(store: Store): Promise<{ first: number; last: number; lines: string[] }> {
  const { revision: first } = await store.put('a', '1')
  const { revision: second } = await store.txn({
    do: [{ put: 'b', value: '2' }, { put: 'c', value: '3' }, { delete: 'a' }],
  })
  const { revision: last } = await store.deleteAll(everything)
  const lines = [`${first}: put a 1`, `${second}: put b 2, put c 3, delete a`, `${last}: delete b, delete c`]
  return { first, last, lines }
}

onServers('watches', ({ connect, storeFor, server, program }) => {
  void test('changes are told in order, a revision at a time', async (t) => {
    const store = storeFor(t)
    const watch = store.watch()
    await watch.ready
    const { first, last, lines } = await change(store)
    assert.deepEqual(await told(watch, last), lines)
    assert.deepEqual(await told(store.watch(everything, { from: first }), last), lines)
    assert.deepEqual(await told(store.watch('b', { from: first, only: 'delete' }), last), [
      `${last}: delete b`,
    ])
  })

  void test('events hold what was there before', async (t) => {
    const store = storeFor(t)
    const { revision } = await store.put('a', '1')
    await store.put('a', '2')
    await store.delete('a')
    const watch = store.watch('a', { from: revision, previous: true })
    const befores: (string | undefined)[] = []
    for await (const { events } of watch) {
      befores.push(events[0]?.previous?.value)
      if (events[0]?.type === 'delete') break
    }
    assert.deepEqual(befores, [undefined, '1', '2'])
    assert.deepEqual(await watch.next(), { done: true, value: undefined })
  })

  void test('nothing is missed or repeated, wherever a connection is cut', async (t) => {
    const store = storeFor(t)
    const { first, last, lines } = await change(store)
    await cutEverywhere(t, server().clientPort, async (etcd, place) => {
      const watch = etcd.at(`/${t.name}/`).watch(everything, { from: first })
      assert.deepEqual(await told(watch, last), lines, place)
    })
  })

  void test('a watch whose history is compacted says so and goes on', async (t) => {
    const alone = await ServerProcess.start(t, { program })
    const store = connect(t, { endpoints: alone.endpoint })
    const { first, last } = await change(store)
    await store.compact(last)
    const { revision } = await store.put('a', '9')
    const expected = [`${last}: gap`, `${revision}: put a 9`]
    assert.deepEqual(await told(store.watch(everything, { from: first }), revision), expected)
    // Members have forgotten the keys that were deleted there.
    assert.deepEqual(await told(store.watch(everything, { from: last }), revision), expected)
    const rest = store.watch(everything, { from: last + 1 })
    assert.deepEqual(await told(rest, revision), expected.slice(1))
  })

  void test('no change is missing without a word, whenever history is compacted', async (t) => {
    const alone = await ServerProcess.start(t, { program })
    const link = await ClientLink.start(t, alone.clientPort)
    const store = connect(t, { endpoints: alone.endpoint })
    const watch = connect(t, { endpoints: link.endpoint }).watch(everything)
    await watch.ready
    const written: number[] = []
    const put = async (): Promise<unknown> => written.push((await store.put('a', '')).revision)
    const [known, gaps]: [number[], number[]] = [[], []]
    let seen = 0
    const readAll = async (): Promise<void> => {
      while (seen < written.at(-1)!) {
        const { value } = await watch.next()
        assert(value !== undefined, `the watch ended after revision ${seen}`)
        const { revision, gap } = value
        assert(revision > seen, `revision ${revision} after ${seen}`)
        if (gap) gaps.push(...written.filter((one) => one > seen && one <= revision))
        else known.push(revision)
        seen = revision
      }
    }
    for (let i = 0; i < COMPACTIONS; i++) {
      for (let puts = 0; puts < i % 4; puts++) await put()
      // Sometimes the watch has read all before it is cut off, sometimes not.
      if (i % 2 === 1) await readAll()
      link.stall()
      for (let puts = 0; puts < 3; puts++) await put()
      await store.compact(written.at(-1 - (i % 3))!)
      link.cut()
      link.heal()
    }
    await put()
    await readAll()
    assert.deepEqual(
      [...known, ...gaps].toSorted((one, other) => one - other),
      written,
    )
    assert(gaps.length > 0 && known.length > 0, `${gaps.length} in gaps, ${known.length} told`)
  })

  void test('a loop that waits for another watch is not held up by its own', async (t) => {
    const store = storeFor(t)
    const [slow, quick] = [store.watch(), store.watch('last')]
    await Promise.all([slow.ready, quick.ready])
    const value = 'x'.repeat(100_000)
    for (let i = 0; i < 40; i++) await store.put(`key ${i}`, value)
    await store.put('last', '')
    let count = 0
    for await (const { events } of slow) {
      if (count++ === 0) await quick.next()
      if (events[0]?.key === 'last') break
    }
    assert.equal(count, 41)
  })

  void test('one client may have more than 10,000 watches', async (t) => {
    const store = storeFor(t)
    const watches = Array.from({ length: 10_100 }, () => store.watch('a'))
    await Promise.all(watches.map(({ ready }) => ready))
    const { revision } = await store.put('a', '1')
    for (const watch of watches) assert.equal((await watch.first()).revision, revision)
  })

  void test('signal, close and the end of the client end a watch', async (t) => {
    const etcd = connect(t)
    const abort = new AbortController()
    const aborted = etcd.watch('a', { signal: abort.signal }).next()
    abort.abort(new Error('enough'))
    await assert.rejects(aborted, { reason: 'contextCanceled', cause: new Error('enough') })
    const closed = etcd.watch('a')
    const last = closed.next()
    closed.close()
    assert.deepEqual(await last, { done: true, value: undefined })
    const orphan = etcd.watch('a')
    await orphan.ready
    await etcd.close()
    for await (const _ of orphan) assert.fail('nothing has happened')
  })
})
