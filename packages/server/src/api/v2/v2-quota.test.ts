import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { V2Code, V2Store } from '@etcd-ts/v2store'
import { V2Applier } from '../../state-machine/apply/v2-applier.ts'
import { silentLimitLog } from '../../common/log/testing/silent-limit-log.ts'
import { V2Quota, type V2QuotaParts } from './v2-quota.ts'

function partsOf(v2: V2Store, proposer: V2QuotaParts['proposer'], members = 1): V2QuotaParts {
  const cluster = { v2, size: members }
  return { cluster, proposer, diskGuard: { problemFor: () => undefined }, limitLog: silentLimitLog }
}

void test('writes that wait for the log count against the limit until they end', async () => {
  const store = new V2Store({ nowNs: () => 0n })
  store.set('/1/old', { value: 'v'.repeat(700_000) })
  const waiting: ((error: Error) => void)[] = []
  const quota = new V2Quota(
    partsOf(store, { v2: () => new Promise((_, reject) => waiting.push(reject)) }),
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
  const quota = new V2Quota(partsOf(new V2Store({ nowNs: () => 0n }), proposer), 1_000_000)
  await quota.v2({ Method: 'PUT', Path: '/1/a', Val: 'v'.repeat(200_000) })
  await assert.rejects(quota.v2({ Method: 'PUT', Path: '/1/a', Val: '<'.repeat(50_000) }), {
    reason: 'requestTooLarge',
  })
})

/** A quota whose proposals are applied to `store` in a microtask. */
function quotaOf(store: V2Store, limitBytes: number, members = 1): V2Quota {
  const ignore = (): void => undefined
  const applier = new V2Applier({
    store,
    membership: { attributes: ignore, version: ignore },
    proposals: { resolve: ignore, reject: ignore },
  })
  const v2 = <Result>(request: etcdserverpb.RequestInit): Promise<Result> =>
    Promise.resolve().then(() => applier.apply(-1, etcdserverpb.Request.create(request), true) as Result)
  return new V2Quota(partsOf(store, { v2 }, members), limitBytes)
}

void test('no combination of parameters grows a full store', async () => {
  const choices = {
    Method: ['PUT', 'POST'],
    Path: ['/1/dir', '/1/dir/file', '/1/new/new'],
    Val: ['', 'v'.repeat(3000)],
    Dir: [false, true],
    Refresh: [undefined, true],
    PrevExist: [undefined, false, true],
    PrevIndex: [0n, 1n],
  }
  let requests: etcdserverpb.RequestInit[] = [{}]
  for (const [name, values] of Object.entries(choices))
    requests = requests.flatMap((request) => values.map((value) => ({ ...request, [name]: value })))
  for (const request of requests) {
    for (const length of [0, 2000]) {
      const store = new V2Store({ nowNs: () => 0n })
      store.set('/1/dir/file', { value: 'v'.repeat(length) })
      store.set('/1/rest', { value: 'v'.repeat(20_000) })
      const { sizeBytes } = store
      await Promise.allSettled([quotaOf(store, sizeBytes).v2(request)])
      assert.ok(store.sizeBytes <= sizeBytes, Object.entries({ ...request, Val: '' }).join(' '))
    }
  }
})

void test('a key may be as deep as a snapshot has room for', async () => {
  const quota = quotaOf(new V2Store({ nowNs: () => 0n }), 2 ** 30, 3)
  await quota.v2({ Method: 'PUT', Path: `/1${'/a'.repeat(23_000)}` })
})

void test('the escapes of values do not count against the heap', async () => {
  const quota = quotaOf(new V2Store({ nowNs: () => 0n }), 1_000_000)
  const put = (i: number, Val: string): Promise<void> => quota.v2({ Method: 'PUT', Path: `/1/${i}`, Val })
  for (let i = 0; i < 33; i++) await put(i, '<'.repeat(29_500))
  await assert.rejects(put(33, '<'.repeat(29_500)), { code: V2Code.storeFull })
  await assert.rejects(put(0, 'v'.repeat(100_000)), { code: V2Code.storeFull })
})

void test('with any heap, and through several members, the store stays small enough for a snapshot', async () => {
  const store = new V2Store({ nowNs: () => 0n })
  const members = Array.from({ length: 5 }, () => quotaOf(store, Infinity, 5))
  let count = 0
  const put = (quota: V2Quota, path = `/${'n'.repeat(100_000)}${'/a'.repeat(600)}`): Promise<void> =>
    quota.v2({ Method: 'PUT', Path: `/1/${count++}${path}` })
  await assert.rejects(put(members[0]!, '/a'.repeat(23_400)), {
    code: V2Code.storeFull,
    cause: /room for 382 MiB from each member/,
  })
  for (let round = 0; round < 4; round++)
    await Promise.allSettled(members.flatMap((quota) => Array.from({ length: 10 }, () => put(quota))))
  assert.ok(store.sizeBytes < 2 ** 31)
  await assert.rejects(put(members[0]!), {
    code: V2Code.storeFull,
    cause: /1536 MiB, the most that fits in a snapshot/,
  })
})
