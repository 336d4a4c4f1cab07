import assert from 'node:assert/strict'
import { test } from 'node:test'
import { V2Code, V2Store } from '@etcd-ts/v2store'
import { V2Quota } from './v2-quota.ts'

const roomy = { problemFor: () => undefined }

void test('writes that wait for the log count against the limit until they end', async () => {
  const store = new V2Store({ nowNs: () => 0n })
  store.set('/1/old', { value: 'v'.repeat(700_000) })
  const waiting: ((error: Error) => void)[] = []
  const quota = new V2Quota(
    store,
    { v2: () => new Promise((_, reject) => waiting.push(reject)) },
    roomy,
    1_000_000,
  )
  const put = (Path: string): Promise<void> => quota.v2({ Method: 'PUT', Path, Val: 'v'.repeat(200_000) })
  for (let round = 0; round < 2; round++) {
    const accepted = [put('/1/new'), put('/1/old')]
    await assert.rejects(put('/1/other'), { code: V2Code.storeFull })
    await assert.rejects(put('/1/old'), { reason: 'tooManyRequests' })
    assert.equal(waiting.length, 2)
    for (const fail of waiting.splice(0)) fail(new Error('timed out'))
    await Promise.allSettled(accepted)
  }
})

void test('a value is rejected if its escaped form is too large for the heap', async () => {
  const proposer = { v2: <Result>() => Promise.resolve(undefined as Result) }
  const quota = new V2Quota(new V2Store({ nowNs: () => 0n }), proposer, roomy, 1_000_000)
  await quota.v2({ Method: 'PUT', Path: '/1/a', Val: 'v'.repeat(200_000) })
  await assert.rejects(quota.v2({ Method: 'PUT', Path: '/1/a', Val: '<'.repeat(50_000) }), {
    reason: 'requestTooLarge',
  })
})
