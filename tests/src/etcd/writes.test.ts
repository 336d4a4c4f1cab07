import assert from 'node:assert/strict'
import { test } from 'node:test'
import { EtcdError, type PutOptions } from '@etcd-ts/client'
import { cutEverywhere } from './cuts.ts'
import { onServers } from './on-servers.ts'

onServers('writes over connections that are cut', ({ connect, storeFor, server }) => {
  void test('an oversized response leaves the outcome unknown, and an oversized request fails', async (t) => {
    const store = storeFor(t)
    const limited = connect(t, { maxReceiveBytes: 1000, maxSendBytes: 1000 }).at(`/${t.name}/`)
    const [large, reason] = ['x'.repeat(2000), 'resourceExhausted']
    await store.put('a', large)
    await assert.rejects(limited.get('a'), { reason, outcome: 'failed' })
    await assert.rejects(limited.put('a', 'new', { previous: true }), { reason, outcome: 'unknown' })
    await assert.rejects(limited.put('a', large), { reason, outcome: 'failed' })
    assert.equal((await store.get('a')).value, 'new')
  })

  /**
   * Puts one key per cut position.
   * @returns the outcome that the client saw, and how often the key was written
   */
  const putEverywhere = async (
    t: Parameters<typeof storeFor>[0],
    options: PutOptions,
  ): Promise<{ readonly told: string; readonly version: number }[]> => {
    const store = storeFor(t)
    const told = new Map<string, string>()
    await cutEverywhere(t, server().clientPort, async (etcd, place) => {
      try {
        await etcd.at(`/${t.name}/`).put(place, '', options)
        told.set(place, 'made')
      } catch (error) {
        assert(error instanceof EtcdError)
        told.set(place, error.outcome)
      }
    })
    const puts = new Map((await store.list().all()).map(({ key, version }) => [key, version]))
    return Array.from(told, ([place, told]) => ({ told, version: puts.get(place) ?? 0 }))
  }

  void test('are made once, or not, or nobody knows', async (t) => {
    const results = await putEverywhere(t, {})
    for (const { told, version } of results) {
      const possible = { made: [1], failed: [0], unknown: [0, 1] }[told]
      assert(possible?.includes(version), `${told}, and put ${version} times`)
    }
    assert.deepEqual(new Set(results.map(({ told }) => told)), new Set(['made', 'unknown']))
  })

  void test('are made exactly once if they have a condition', async (t) => {
    const results = await putEverywhere(t, { ifRevision: 0 })
    assert.deepEqual(new Set(results.map(({ version }) => version)), new Set([1]))
  })
})
