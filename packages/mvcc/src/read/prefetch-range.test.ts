import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Scheduler, systemClock } from '@etcd-ts/platform'
import { ColdDisk } from '../testing/cold-disk.ts'
import { TestStore, putRequest, rangeRequest } from '../testing/test-store.ts'

void test('a page of a long range is prefetched whole, across the leaves of the index', async (t) => {
  const disk = new ColdDisk({ readMs: 10 }, 1)
  const { store, backend } = await TestStore.open(t, { disk })
  for (let i = 0; i < 2000; i++) store.put(putRequest(`k${String(i).padStart(4, '0')}`))
  await backend.commit()
  store.range(rangeRequest('k1990', 'l')) // so that the store notices cold rows
  const page = { ...rangeRequest('k0050', 'l'), limit: 500n }
  await new Scheduler(systemClock).run(store.prefetchRange(page)!, { priority: 'request' })
  const { blockingReads } = disk.cache
  assert.equal(store.range(page).kvs.length, 500)
  assert.equal(disk.cache.blockingReads, blockingReads)
  assert.equal(store.prefetchRange(page), undefined)
})
