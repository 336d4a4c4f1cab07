import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '@etcd-ts/api'
import { sampleMember } from '../../consensus/membership/testing/sample-cluster.ts'
import { V2World } from './testing/v2-world.ts'

const url = 'http://127.0.0.1:2380'
const body = JSON.stringify({ peerURLs: [url] })
const fail = (error: Error) => (): Promise<never> => Promise.reject(error)

/** Membership changes that fail unless overridden. */
function changes(overrides: object): never {
  const refused = fail(new ApiError('unhealthy'))
  return { add: refused, remove: refused, update: refused, ...overrides } as never
}

void test('members are listed by id, with lists that may be empty', async (t) => {
  const world = await V2World.open(t)
  const started = sampleMember(0xabn, { name: '<m>' })
  world.cluster.apply({ kind: 'add', member: started })
  world.cluster.apply({ kind: 'add', member: sampleMember(1n, { name: '', clientUrls: [] }) })
  const { headers, body: list } = await world.ask('GET', '/v2/members/')
  assert.equal(
    list,
    String.raw`{"members":[{"id":"1","name":"","peerURLs":["http://m1:2380"],"clientURLs":[]},` +
      String.raw`{"id":"ab","name":"\u003cm\u003e","peerURLs":["http://m171:2380"],"clientURLs":["http://m171:2379"]}]}` +
      '\n',
  )
  assert.deepEqual([headers['x-etcd-cluster-id'], headers['content-type']], ['c1', 'application/json'])
  world.leader = 0xabn
  assert.match((await world.ask('GET', '/v2/members/leader')).body, /^\{"id":"ab",/)
  world.leader = 0n
  const election = await world.ask('GET', '/v2/members/leader')
  assert.deepEqual([election.status, election.body], [503, '{"message":"During election"}'])
  const unknown = await world.ask('GET', '/v2/members/nobody')
  assert.deepEqual([unknown.status, unknown.body], [404, '{"message":"Not found"}'])
  const machines = await world.ask('GET', '/v2/machines')
  assert.deepEqual(
    [machines.body, machines.headers['content-type'], machines.headers['x-etcd-cluster-id']],
    ['http://m171:2379', 'text/plain; charset=utf-8', undefined],
  )
})

void test('members are added, changed and removed', async (t) => {
  const told: unknown[] = []
  const reconfiguration = changes({
    add: async (urls: readonly string[], isLearner: boolean) => {
      told.push(['add', urls, isLearner])
      return { member: sampleMember(0xcdn, { peerUrls: urls, name: '', clientUrls: [] }) }
    },
    update: async (id: bigint, urls: readonly string[]) => told.push(['update', id, urls]),
    remove: async (id: bigint) => told.push(['remove', id]),
  })
  const world = await V2World.open(t, { reconfiguration })
  const added = await world.ask('POST', '/v2/members', { json: body })
  assert.deepEqual(
    [added.status, added.body],
    [201, `{"id":"cd","name":"","peerURLs":["${url}"],"clientURLs":[]}\n`],
  )
  const updated = await world.ask('PUT', '/v2/members/CD', { json: body })
  assert.deepEqual([updated.status, updated.body, updated.headers['content-type']], [204, '', undefined])
  assert.equal((await world.ask('DELETE', '/v2/members/00cd')).status, 204)
  assert.deepEqual(told, [
    ['add', [url], false],
    ['update', 0xcdn, [url]],
    ['remove', 0xcdn],
  ])
})

for (const { name, method = 'POST', path = '/v2/members', error, status, message } of [
  { name: 'URLs of another', error: 'peerUrlExist', status: 409, message: 'membership: peerURL exists' },
  { name: 'an id of another', error: 'memberExist', status: 409, message: 'membership: ID exists' },
  { name: 'a cluster that is not well', error: 'unhealthy', status: 500, message: 'Internal Server Error' },
  { name: 'a cluster without a quorum', error: 'timeout', status: 500, message: 'Internal Server Error' },
  {
    name: 'an unknown member',
    method: 'PUT',
    path: '/v2/members/1A',
    error: 'memberNotFound',
    status: 404,
    message: 'No such member: 1a',
  },
  {
    name: 'an unknown member',
    method: 'DELETE',
    path: '/v2/members/1A',
    error: 'memberNotFound',
    status: 404,
    message: 'No such member: 1a',
  },
  {
    name: 'a removed member',
    method: 'PUT',
    path: '/v2/members/ab',
    error: 'memberNotFound',
    status: 500,
    message: 'Internal Server Error',
  },
  {
    name: 'a removed member',
    method: 'DELETE',
    path: '/v2/members/ab',
    error: 'memberNotFound',
    status: 410,
    message: 'Member permanently removed: ab',
  },
  {
    name: 'no id',
    method: 'DELETE',
    path: '/v2/members/xyz',
    error: 'timeout',
    status: 404,
    message: 'No such member: xyz',
  },
  {
    name: 'a long id',
    method: 'DELETE',
    path: '/v2/members/11111111111111111',
    error: 'timeout',
    status: 404,
    message: 'No such member: 11111111111111111',
  },
] as const) {
  void test(`${method} of ${name}: ${status}`, async (t) => {
    const refused = fail(new ApiError(error))
    const reconfiguration = changes({ add: refused, update: refused, remove: refused })
    const world = await V2World.open(t, { reconfiguration })
    for (const id of [1n, 0xabn]) world.cluster.apply({ kind: 'add', member: sampleMember(id) })
    world.cluster.apply({ kind: 'remove', id: 0xabn })
    const answer = await world.ask(method, path, { json: body })
    assert.deepEqual([answer.status, answer.body], [status, JSON.stringify({ message })])
  })
}

void test('bodies of members that will not do', async (t) => {
  const world = await V2World.open(t, { reconfiguration: changes({}) })
  const form = await world.ask('POST', '/v2/members', { form: 'a=1' })
  const types = 'Bad Content-Type application/x-www-form-urlencoded, accept application/json'
  assert.deepEqual([form.status, form.body], [415, JSON.stringify({ message: types })])
  const bad = await world.ask('POST', '/v2/members', { json: '{"peerURLs":["bad"]}' })
  assert.deepEqual(
    [bad.status, bad.body],
    [400, '{"message":"URL scheme must be http, https, unix, or unixs: bad"}'],
  )
  const long = await world.ask('POST', '/v2/members', { json: `"${'x'.repeat(2_000_000)}"` })
  assert.equal(long.status, 400)
  const withoutId = await world.ask('DELETE', '/v2/members/')
  assert.deepEqual(
    [withoutId.status, withoutId.body, withoutId.headers.allow],
    [405, 'Method Not Allowed\n', undefined],
  )
})

void test('who may not is told so, also when that takes a while', async (t) => {
  const guard = {
    allowsKeys: async (_: unknown, path: string) => path === '/open',
    allowsMembers: async (_: unknown, { write }: { write: boolean }) => !write,
  }
  const world = await V2World.open(t, { guard, reconfiguration: changes({}) })
  assert.equal((await world.ask('PUT', '/v2/keys/open')).status, 201)
  assert.equal((await world.ask('GET', '/v2/keys/open?recursive=bad')).status, 400)
  assert.equal((await world.ask('GET', '/v2/keys/missing')).status, 401)
  assert.equal((await world.ask('GET', '/v2/members')).status, 200)
  const refused = await world.ask('POST', '/v2/members', { json: body })
  assert.deepEqual(
    [refused.status, refused.body, refused.headers['x-etcd-cluster-id']],
    [401, '{"message":"Insufficient credentials"}', undefined],
  )
})

void test('statistics of the member, the leader and the store', async (t) => {
  const world = await V2World.open(t)
  world.cluster.apply({ kind: 'add', member: sampleMember(0xabn) })
  const { network } = world.metrics
  network.appendsSent.record(100, world.clock.monotonicMs() - 10)
  network.appendsSent.record(100, world.clock.monotonicMs())
  network.peer('ab').appends.succeeded(0.25)
  const self = JSON.parse((await world.ask('GET', '/v2/stats/self')).body) as Record<string, unknown>
  assert.deepEqual(Object.keys(self), [
    'name',
    'id',
    'state',
    'startTime',
    'leaderInfo',
    'recvAppendRequestCnt',
    'sendAppendRequestCnt',
    'sendPkgRate',
    'sendBandwidthRate',
  ])
  assert.deepEqual([self['id'], self['state'], self['sendAppendRequestCnt']], ['3e', 'StateLeader', 2])
  const leaderInfo = /^\{"leader":"3e","uptime":"([\d.]+)s","startTime":"2/.exec(
    JSON.stringify(self['leaderInfo']),
  )
  assert.ok(Number(leaderInfo?.[1]) >= 1.5)
  assert.equal(
    (await world.ask('GET', '/v2/stats/leader')).body,
    '{"leader":"3e","followers":{"ab":{"latency":{"current":0.25,"average":0.25,"standardDeviation":0,' +
      '"minimum":0.25,"maximum":0.25},"counts":{"fail":0,"success":1}}}}',
  )
  await world.ask('GET', '/v2/keys/missing')
  assert.match((await world.ask('GET', '/v2/stats/store')).body, /^\{"getsSuccess":0,"getsFail":1,/)

  world.leader = 0n
  const follower = await world.ask('GET', '/v2/stats/leader')
  assert.deepEqual([follower.status, follower.body], [403, '{"message":"not current leader"}'])
  assert.match((await world.ask('GET', '/v2/stats/self')).body, /"StateFollower".*"leaderInfo":\{"leader":""/)
  const wrong = await world.ask('POST', '/v2/stats/self')
  assert.deepEqual([wrong.status, wrong.headers.allow], [405, 'GET'])
})
