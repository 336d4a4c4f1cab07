import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type LiveMap, prefix } from '@etcd-ts/client'
import { ClientLink, ServerProcess } from '@etcd-ts/testkit'
import { onServers } from './on-servers.ts'

function shown(map: LiveMap<string>): string {
  return Array.from(map, ([key, value]) => `${key}=${value}`)
    .toSorted()
    .join(' ')
}

onServers('live maps', ({ connect, storeFor, program }) => {
  void test('a live map shows what is there, and what happens', async (t) => {
    const store = storeFor(t)
    await store.put('a', '1')
    const { revision } = await store.put('b', '2')
    const map = await store.live()
    assert.deepEqual(
      [shown(map), map.size, map.has('c'), map.revision >= revision],
      ['a=1 b=2', 2, false, true],
    )
    assert.deepEqual(map.entry('b'), await store.get('b'))
    assert.equal(map.entry('c').revision, 0)
    await store.put('c', '3')
    const last = await store.delete('a')
    await map.waitForRevision(last.revision)
    assert.equal(shown(map), 'b=2 c=3')
    map.close()
    assert.equal(map.signal.aborted, true)
  })

  void test('revisions that concern other keys are reached, too', async (t) => {
    const store = storeFor(t)
    await store.put('in/a', '1')
    const map = await store.live(prefix('in/'))
    const { revision } = await store.put('out', '2')
    await map.waitForRevision(revision)
    assert.equal(map.revision >= revision, true)
    await assert.rejects(map.waitForRevision(revision + 1_000_000, { timeoutMs: 50 }), {
      reason: 'contextDeadlineExceeded',
    })
    const signal = AbortSignal.abort(new Error('enough'))
    await assert.rejects(map.waitForRevision(revision + 1_000_000, { signal }), { reason: 'contextCanceled' })
    map.close()
    await assert.rejects(map.waitForRevision(revision + 1_000_000), { reason: 'closed' })
  })

  void test('a slow reader learns the newest change of each key', async (t) => {
    const store = storeFor(t)
    await store.put('a', '0')
    const map = await store.live()
    const changes = map.changes()
    for (const value of ['1', '2']) await store.put('a', value)
    await store.put('b', '1')
    const { revision } = await store.delete('b')
    await map.waitForRevision(revision)
    const first = await changes.next()
    assert.deepEqual(
      first.value?.events.map(({ type, key, value, previous }) => [type, key, value, previous?.value]),
      [
        ['put', 'a', '2', '0'],
        ['delete', 'b', undefined, undefined],
      ],
    )
    const next = changes.next()
    await store.put('c', '1')
    assert.equal((await next).value?.events[0]?.key, 'c')
    const end = changes.next()
    map.close()
    assert.deepEqual(await end, { done: true, value: undefined })
  })

  void test('a live map is right after compaction that it has missed', async (t) => {
    const alone = await ServerProcess.start(t, { program })
    const link = await ClientLink.start(t, alone.clientPort)
    const store = connect(t, { endpoints: alone.endpoint })
    for (const key of ['kept', 'changed', 'deleted']) await store.put(key, '1')
    const map = await connect(t, { endpoints: link.endpoint }).live()
    const changes = map.changes()
    link.stall()
    await store.put('changed', '2')
    await store.put('new', '1')
    const { revision } = await store.delete('deleted')
    await store.compact(revision)
    link.cut()
    link.heal()
    await map.waitForRevision(revision)
    assert.equal(shown(map), 'changed=2 kept=1 new=1')
    const { value } = await changes.next()
    assert.deepEqual(value?.events.map(({ key }) => key).toSorted(), ['changed', 'deleted', 'new'])
  })
})
