// No 64-bit number in a request causes an exception in the member.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type ServiceMethod, etcdserverpb, services } from '@etcd-ts/api'
import { GrpcClient, HttpClient, ServerProcess, freeAfter } from '@etcd-ts/testkit'

const { KVService, MaintenanceService, PutRequest, RangeRequest } = etcdserverpb
const EXTREMES = [-(2n ** 63n), -(2n ** 53n), -1n, 2n ** 53n, 2n ** 63n - 1n]
const key = Buffer.from('a')

/** Copies of `request`, each with one 64-bit field set to an extreme. */
function extremesOf<Request extends object>(request: Request): Request[] {
  return Object.entries(request)
    .filter(([, value]) => typeof value === 'bigint')
    .flatMap(([name]) => EXTREMES.map((value) => ({ ...request, [name]: value })))
}

function requestsOf({ path, request }: ServiceMethod): object[] {
  if (path !== KVService.Txn.path) return extremesOf({ ...(request.create() as object), key })
  const ranges = extremesOf(RangeRequest.create({ key })).map((value) => ({ case: 'requestRange', value }))
  const puts = extremesOf(PutRequest.create({ key })).map((value) => ({ case: 'requestPut', value }))
  const compares = ['version', 'createRevision', 'modRevision', undefined, 'lease'].flatMap((name, target) =>
    name === undefined ? [] : EXTREMES.map((value) => ({ key, target, targetUnion: { case: name, value } })),
  )
  return [
    ...[...ranges, ...puts].map((operation) => ({ success: [{ request: operation }] })),
    ...ranges.map((range) => ({ success: [{ request: puts[0] }], failure: [{ request: range }] })),
    ...compares.map((compare) => ({ compare: [compare] })),
  ]
}

void test('extreme numbers get a response or a deliberate error', async (t) => {
  const server = await ServerProcess.start(t)
  const grpc = new GrpcClient(server.endpoint)
  const http = new HttpClient(server.clientUrl)
  freeAfter(t, () => grpc.close())
  freeAfter(t, () => http.close())
  await grpc.call(KVService.Put, { key })

  await assert.rejects(grpc.call(MaintenanceService.HashKV, { revision: -(2n ** 63n) }), { code: 11 })
  for (const method of Object.values(services).flatMap((methods) => Object.values(methods))) {
    for (const request of requestsOf(method)) {
      const { code } = await grpc.stream(method.path, method.request.encode(request), 500)
      assert.notEqual(
        code,
        13,
        `${method.path} ${JSON.stringify(request, (_, v: unknown) => (typeof v === 'bigint' ? String(v) : v))}`,
      )
    }
  }
  for (const value of [...EXTREMES, 2n ** 64n - 1n, 2n ** 64n]) {
    for (const query of [`ttl=${value}`, `prevIndex=${value}`, `waitIndex=${value}`]) {
      for (const method of ['PUT', 'GET', 'DELETE'])
        assert.notEqual(
          (await http.send(method, `/v2/keys/a?${query}`, '')).status,
          500,
          `${method} ${query}`,
        )
    }
  }
  assert.match((await http.get('/metrics')).body, /^etcd_ts_internal_errors_total 0$/m)
})
