// A member that has missed a change of permissions admits requests. They must get nothing that was written after it.
import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { ClusterProcess, GrpcClient, eventually, freeAfter, tier, toBytes } from '@etcd-ts/testkit'
import { startGrpcProxy } from '../common/proxies.ts'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn } from './users.ts'

const { AuthService, KVService, MaintenanceService, WatchService } = etcdserverpb
const WAIT_MS = 30_000
/** Without the second flag, the isolated member would end its watches if the test is slow. */
const flags = [QUICK_PASSWORDS, '--auto-step-aside=false']

/** Watches `keys` on one stream. `outcomes` waits for the first thing that happens to each watcher. */
async function watch(grpc: GrpcClient, token: string | undefined, ...keys: readonly string[]) {
  const responses: etcdserverpb.WatchResponse[] = []
  let end: string | undefined
  const stream = grpc.open(WatchService.Watch, (response) => responses.push(response), {
    metadata: token === undefined ? {} : { token },
  })
  void stream.ended.then(({ text }) => (end = text))
  for (const key of keys)
    stream.send({ requestUnion: { case: 'createRequest', value: { key: toBytes(key) } } })
  await eventually('the watchers', WAIT_MS, async () => responses.length === keys.length || undefined)
  assert.ok(responses.splice(0).every(({ canceled }) => !canceled))
  const outcomeOf = (id: number): string | undefined => {
    const response = responses.find(({ watchId }) => watchId === BigInt(id))
    return response?.canceled === false
      ? 'event'
      : (response?.cancelReason ?? end)?.split('etcdserver: ').at(-1)
  }
  return {
    outcomes: () => Promise.all(keys.map((key, id) => eventually(key, WAIT_MS, async () => outcomeOf(id)))),
  }
}

async function start(t: TestContext, ...more: readonly string[]) {
  const cluster = await ClusterProcess.start(t, { links: true, flags: [...flags, ...more] })
  return { cluster, leader: await cluster.leader(), stale: (await cluster.followers())[0]! }
}

for (const by of ['log', 'snapshot'])
  void test(
    `a member that catches up by ${by} checks its watchers again`,
    tier('long', by !== 'log'),
    async (t) => {
      const {
        cluster,
        leader: { grpc: root },
        stale,
      } = await start(t, ...(by === 'log' ? [] : ['--snapshot-count=20', '--snapshot-catchup-entries=5']))
      await addRole(root, 'app', [
        ['READ', 'kept'],
        ['READ', 'revoked'],
        ['READ', 'restored'],
      ])
      for (const user of ['app', 'deleted', 'changed']) await addUser(root, user, 'app')
      await enableAuth(root)
      const [app, deleted, changed, admin] = await Promise.all(
        ['app', 'deleted', 'changed', 'root'].map((user) => signIn(stale.grpc, user)),
      )
      const proxy = new GrpcClient(await startGrpcProxy(t, [stale]))
      freeAfter(t, () => proxy.close())
      const earlier = await watch(stale.grpc, app, 'revoked')
      await stale.grpc.call(AuthService.AuthStatus, {})

      cluster.isolate(stale, 'reset')
      for (const key of ['revoked', 'restored'])
        await root.call(AuthService.RoleRevokePermission, { role: 'app', key: toBytes(key) })
      await root.call(AuthService.UserDelete, { name: 'deleted' })
      await root.call(AuthService.UserChangePassword, { name: 'changed', password: 'new' })
      for (const key of ['kept', 'revoked', 'restored']) await root.call(KVService.Put, { key: toBytes(key) })
      await root.call(AuthService.RoleGrantPermission, { name: 'app', perm: { key: toBytes('restored') } })
      if (by === 'snapshot')
        for (let i = 0; i < 300; i++) await root.call(KVService.Put, { key: toBytes('filler') })
      const cases = [
        [earlier, ['permission denied']],
        [
          await watch(stale.grpc, app, 'kept', 'revoked', 'restored'),
          ['event', 'permission denied', 'event'],
        ],
        [await watch(stale.grpc, deleted, 'kept'), ['invalid auth token']],
        [await watch(stale.grpc, changed, 'kept'), ['invalid auth token']],
        // The proxy must not serve the second watcher of a key from the first.
        [await watch(proxy, admin, 'revoked'), ['event']],
        [await watch(proxy, app, 'revoked'), ['permission denied']],
        [await watch(proxy, deleted, 'kept'), ['invalid auth token']],
        [await watch(proxy, app, 'kept'), ['event']],
      ] as const
      cluster.heal()
      if (by === 'snapshot') await stale.receivedSnapshot()
      assert.deepEqual(
        await Promise.all(cases.map(([stream]) => stream.outcomes())),
        cases.map(([, expected]) => expected),
      )
    },
  )

void test('a member that was down while authentication was enabled gives anonymous clients nothing newer', async (t) => {
  const { cluster, leader, stale } = await start(t, '--enable-v2')
  const putV2 = (path: string, body: object, { endpoint } = leader, headers = {}) =>
    fetch(`http://${endpoint}/v2/${path}`, {
      method: 'PUT',
      headers: { 'content-type': 'application/json', ...headers },
      body: JSON.stringify(body),
    })
  await stale.stop()
  cluster.isolate(stale)
  stale.server.spawn()
  await enableAuth(leader.grpc)
  await leader.grpc.call(KVService.Put, { key: toBytes('secret') })
  await putV2('auth/users/root', { user: 'root', password: 'root' })
  await putV2('auth/roles/guest', { role: 'guest', permissions: { kv: { read: ['/public'], write: [] } } })
  await putV2('auth/enable', {})
  for (const key of ['secret', 'public'])
    assert.ok(
      (await putV2(`keys/${key}?value=new`, {}, leader, { authorization: `Basic ${btoa('root:root')}` })).ok,
    )
  await eventually('the member to serve', WAIT_MS, () =>
    stale.grpc.call(KVService.Range, { key: toBytes('secret'), serializable: true }),
  )

  const url = `http://${stale.endpoint}`
  const snapshot = stale.grpc.open(MaintenanceService.Snapshot, () => {})
  const waiting = [
    stale.grpc.call(KVService.Compact, { revision: 2n }),
    stale.grpc.call(etcdserverpb.ClusterService.MemberList, { linearizable: true }),
  ].map((call) => assert.rejects(call, /user name is empty|timed out/))
  const waitingV2 = [fetch(`${url}/v2/keys/secret?quorum=true`), putV2('keys/secret?value=mine', {}, stale)]
  const stream = await watch(stale.grpc, undefined, 'secret')
  const json = await fetch(`${url}/v3/watch`, {
    method: 'POST',
    body: JSON.stringify({ create_request: { key: btoa('secret') } }),
  })
  const secretV2 = await fetch(`${url}/v2/keys/secret?wait=true`)
  const publicV2 = await fetch(`${url}/v2/keys/public?wait=true`)
  cluster.heal()

  assert.deepEqual(await stream.outcomes(), ['user name is empty'])
  assert.doesNotMatch(await json.text(), /events/)
  assert.match(await secretV2.text(), /^\{"errorCode":110,[^\n]*\n$/)
  assert.match(await publicV2.text(), /"new"/)
  await Promise.all(waiting)
  for (const response of await Promise.all(waitingV2))
    assert.match(await response.text(), /Insufficient credentials|timed out/)
  snapshot.send({})
  assert.match((await snapshot.ended).text, /user name is empty/)
})

void test('a member that is behind does not obey an administrator who is deleted or has a new password', async (t) => {
  const { cluster, leader, stale } = await start(t, '--enable-v2')
  const root = leader.grpc
  const sendV2 = ({ endpoint } = leader, user: string, method: string, path: string, body?: object) =>
    fetch(`http://${endpoint}/v2/${path}`, {
      method,
      headers: { 'content-type': 'application/json', authorization: `Basic ${btoa(`${user}:${user}`)}` },
      body: JSON.stringify(body),
    })
  for (const user of ['admin', 'changed']) await addUser(root, user, 'root')
  for (const user of ['root', 'admin'])
    await sendV2(leader, 'root', 'PUT', `auth/users/${user}`, { user, password: user, roles: ['root'] })
  await sendV2(leader, 'root', 'PUT', 'auth/enable')
  await enableAuth(root)
  await root.call(KVService.Put, { key: toBytes('key') })
  stale.grpc.token = await signIn(stale.grpc, 'admin')
  const changed = new GrpcClient(stale.endpoint)
  freeAfter(t, () => changed.close())
  changed.token = await signIn(changed, 'changed')

  // The member still reaches the leader, and would forward its proposals.
  cluster.delay(leader, stale, 600)
  await root.call(AuthService.UserDelete, { name: 'admin' })
  await root.call(AuthService.UserChangePassword, { name: 'changed', password: 'new' })
  assert.ok((await sendV2(leader, 'root', 'DELETE', 'auth/users/admin')).ok)
  const { ClusterService: Cluster } = etcdserverpb
  const { ACTIVATE } = etcdserverpb.AlarmAction
  const calls = [
    changed.call(AuthService.RoleAdd, { name: 'role' }),
    stale.grpc.call(KVService.Compact, { revision: 2n }),
    stale.grpc.call(Cluster.MemberAdd, { peerURLs: ['http://127.0.0.1:1'], isLearner: true }),
    stale.grpc.call(MaintenanceService.Alarm, { action: ACTIVATE, alarm: etcdserverpb.AlarmType.NOSPACE }),
  ].map((call) => assert.rejects(call, /invalid auth token|timed out/))
  const requests = [
    sendV2(stale, 'admin', 'PUT', 'keys/key?value=mine'),
    sendV2(stale, 'admin', 'PUT', 'auth/users/other', { user: 'other', password: 'other' }),
  ]
  await Promise.all(calls)
  for (const response of await Promise.all(requests))
    assert.match(await response.text(), /Insufficient credentials|timed out/)

  cluster.heal()
  await root.call(KVService.Range, { key: toBytes('key'), revision: 1n })
  assert.equal((await root.call(Cluster.MemberList, {})).members.length, 3)
  assert.deepEqual((await root.call(MaintenanceService.Alarm, {})).alarms, [])
})

void test('a v2 write that its client has abandoned is not proposed once the member has caught up', async (t) => {
  const { cluster, leader, stale } = await start(t)
  const put = (endpoint: string, path: string, options: RequestInit = {}) =>
    fetch(`http://${endpoint}/v2/${path}`, { method: 'PUT', ...options })
  const user = { headers: { 'content-type': 'application/json' }, body: '{"user":"a","password":"a"}' }
  assert.ok((await put(leader.endpoint, 'auth/users/a', user)).ok)
  await cluster.settled()
  cluster.delay(leader, stale, 800)
  await assert.rejects(put(stale.endpoint, 'keys/key?value=first', { signal: AbortSignal.timeout(300) }))
  assert.ok((await put(leader.endpoint, 'keys/key?value=second')).ok)
  // This one is proposed after the abandoned one would have been.
  assert.ok((await put(stale.endpoint, 'keys/other?value=')).ok)
  assert.match(await (await fetch(`http://${leader.endpoint}/v2/keys/key?quorum=true`)).text(), /"second"/)
})
