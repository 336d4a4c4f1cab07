// Every way to lose a permission ends the watches that it no longer allows, on every route, and no others.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { authpb, etcdserverpb, v3electionpb, v3lockpb } from '@etcd-ts/api'
import {
  GrpcClient,
  OutputLog,
  ServerProcess,
  cleanEnvironment,
  eventually,
  findEtcd,
  freeAfter,
  ourCtlCommand,
  repositoryRoot,
  skipWithout,
  toBytes,
} from '@etcd-ts/testkit'
import { startGrpcProxy } from '../common/proxies.ts'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn } from './users.ts'
import { type Wire, grpcWire, jsonWire, webSocketWire } from './wires.ts'

const { AuthService, KVService, LeaseService, WatchService } = etcdserverpb
const WAIT_MS = 60_000
const keyFile = join(repositoryRoot, 'packages', 'server', 'testdata', 'localhost.key')

/** Each user has the role of its name, which may read and write `[key, kez)`. */
const range = { key: toBytes('key'), rangeEnd: toBytes('kez') }
const revocations: readonly {
  user: string
  error: RegExp
  apply: (root: GrpcClient, name: string) => Promise<unknown>
}[] = [
  {
    user: 'deleted',
    error: /etcdserver: invalid auth token$/,
    apply: (root, name) => root.call(AuthService.UserDelete, { name }),
  },
  {
    user: 'new-password',
    error: /etcdserver: invalid auth token$/,
    apply: (root, name) => root.call(AuthService.UserChangePassword, { name, password: 'new' }),
  },
  {
    user: 'role-revoked',
    error: /etcdserver: permission denied$/,
    apply: (root, name) => root.call(AuthService.UserRevokeRole, { name, role: name }),
  },
  {
    user: 'role-deleted',
    error: /etcdserver: permission denied$/,
    apply: (root, role) => root.call(AuthService.RoleDelete, { role }),
  },
  {
    user: 'permission-revoked',
    error: /etcdserver: permission denied$/,
    apply: (root, role) => root.call(AuthService.RoleRevokePermission, { role, ...range }),
  },
  {
    user: 'permission-narrowed',
    error: /etcdserver: permission denied$/,
    apply: (root, name) =>
      root.call(AuthService.RoleGrantPermission, {
        name,
        perm: { ...range, permType: authpb.PermissionType.WRITE },
      }),
  },
]

async function start(t: TestContext, users: readonly string[], ...flags: readonly string[]) {
  const member = await ServerProcess.start(t, { flags: [QUICK_PASSWORDS, ...flags] })
  const root = new GrpcClient(member.endpoint)
  freeAfter(t, () => root.close())
  for (const name of users) {
    await addRole(root, name, [['READWRITE', 'key', 'kez']])
    await addUser(root, name, name)
  }
  const proxy = await startGrpcProxy(t, [member])
  const wires = [
    grpcWire(t, member),
    jsonWire(t, member),
    webSocketWire(member),
    { ...grpcWire(t, { endpoint: proxy }), name: 'proxy' },
  ]
  /** Runs a change as root, whose token may have expired. */
  const asRoot = async <Result>(change: () => Promise<Result>): Promise<Result> => {
    root.token = await signIn(root, 'root')
    return change()
  }
  const hasWatchers = (count: number) =>
    eventually(`${count} watchers`, WAIT_MS, async () => {
      const page = await (await fetch(`${member.clientUrl}/metrics`)).text()
      return page.includes(`\netcd_debugging_mvcc_watcher_total ${count}\n`)
    })
  return { member, root, proxy, wires, asRoot, hasWatchers }
}

/** What ends the watch: `event`, or the error. */
async function watch(wire: Wire, token?: string): Promise<string> {
  const request = { requestUnion: { case: 'createRequest', value: { key: range.key } } }
  const { responses, error } = await wire.call(WatchService.Watch, request, { token, count: 2 })
  const [created, next] = responses as etcdserverpb.WatchResponse[]
  assert.equal(created?.canceled, false, `${wire.name}: ${error}`)
  return next === undefined ? error : next.cancelReason || (next.events.length > 0 ? 'event' : 'progress')
}

for (const [tokens, flag] of [
  ['simple tokens', '--auth-token=simple'],
  ['JWTs', `--auth-token=jwt,priv-key=${keyFile},sign-method=HS256`],
] as const)
  for (const isIdle of [true, false])
    void test(`revocations end ${isIdle ? 'idle watches' : 'watches before their next event'}, with ${tokens}`, async (t) => {
      const users = ['permitted', ...revocations.map(({ user }) => user)]
      const { root, wires, asRoot, hasWatchers } = await start(t, users, flag)
      const anonymous = wires.map((wire) => watch(wire))
      await hasWatchers(wires.length)
      await enableAuth(root)
      for (const outcome of await Promise.all(anonymous))
        assert.match(outcome, /etcdserver: user name is empty$/)

      const outcomes = new Map<string, Promise<string[]>>()
      for (const user of users) {
        const token = await signIn(root, user)
        outcomes.set(user, Promise.all(wires.map((wire) => watch(wire, token))))
      }
      await hasWatchers(users.length * wires.length)
      const put = () => asRoot(() => root.call(KVService.Put, { key: range.key }))
      for (const { user, apply } of revocations) await asRoot(() => apply(root, user))
      if (!isIdle) await put()
      for (const { user, error } of revocations)
        for (const outcome of await outcomes.get(user)!) assert.match(outcome, error, user)
      if (isIdle) await put()
      assert.deepEqual(await outcomes.get('permitted'), ['event', 'event', 'event', 'event'])
    })

void test('a watch outlasts its token, and a grant that is made by way of a revocation', async (t) => {
  const { root, wires, asRoot, hasWatchers } = await start(t, [], '--auth-token-ttl=3')
  await addRole(root, 'app', [
    ['WRITE', 'key'],
    ['READWRITE', 'key', 'kez'],
  ])
  await addUser(root, 'app', 'app')
  await enableAuth(root)
  const tokens = await Promise.all(wires.map(() => signIn(root, 'app')))
  const outcomes = Promise.all(wires.map((wire, i) => watch(wire, tokens[i])))
  await hasWatchers(wires.length)
  // Any use would renew the tokens, so nothing can show their expiry earlier.
  await new Promise((resolve) => setTimeout(resolve, 3500))
  const { error } = await wires[0]!.call(KVService.Range, range, { token: tokens[0] })
  assert.match(error, /invalid auth token/)
  const perm = { ...range, permType: authpb.PermissionType.READ }
  await asRoot(() => root.call(AuthService.RoleGrantPermission, { name: 'app', perm }))
  await asRoot(() => root.call(KVService.Put, { key: range.key }))
  assert.deepEqual(await outcomes, ['event', 'event', 'event', 'event'])
})

void test('a denied watcher is cancelled, and the others of its stream go on', async (t) => {
  const { member, root, proxy, hasWatchers } = await start(t, ['app'])
  await addRole(root, 'other', [['READ', 'other']])
  await root.call(AuthService.UserGrantRole, { user: 'app', role: 'other' })
  await enableAuth(root)
  const token = await signIn(root, 'app')
  const streams = [member.endpoint, proxy].map((endpoint) => {
    const grpc = new GrpcClient(endpoint)
    freeAfter(t, () => grpc.close())
    const outcomes: string[] = []
    const stream = grpc.open(
      WatchService.Watch,
      ({ created, watchId, cancelReason }) => {
        if (!created) outcomes.push(`${watchId} ${cancelReason || 'event'}`)
      },
      { metadata: { token } },
    )
    for (const key of ['key', 'other'])
      stream.send({ requestUnion: { case: 'createRequest', value: { key: toBytes(key) } } })
    return outcomes
  })
  await hasWatchers(4)
  await root.call(AuthService.RoleDelete, { role: 'other' })
  for (const key of ['other', 'key']) await root.call(KVService.Put, { key: toBytes(key) })
  for (const outcomes of streams) {
    await eventually('two responses', WAIT_MS, () => outcomes.length === 2)
    assert.deepEqual(outcomes.toSorted(), [
      '0 event',
      '1 rpc error: code = PermissionDenied desc = etcdserver: permission denied',
    ])
  }
})

const goCtl = findEtcd('3.7')?.etcdctl
for (const [title, command] of [
  ['our etcdctl', ourCtlCommand()],
  ["etcd's Go client", goCtl && [goCtl]],
] as const)
  for (const route of ['member', 'proxy'])
    void test(
      `${title} reports a denial at the ${route}, and its other watcher survives a compaction`,
      { skip: skipWithout(command, 'etcd 3.7') },
      async (t) => {
        const { member, root, proxy, hasWatchers } = await start(t, ['app'])
        await addRole(root, 'other', [['READ', 'other']])
        await root.call(AuthService.UserGrantRole, { user: 'app', role: 'other' })
        await enableAuth(root)
        const [program, ...words] = command!
        const flags = [`--endpoints=${route === 'proxy' ? proxy : member.endpoint}`, '--user=app:app']
        const child = spawn(program!, [...words, ...flags, 'watch', '-i'], { env: cleanEnvironment() })
        const closed = once(child, 'close')
        freeAfter(t, async () => {
          child.kill()
          await closed
        })
        const log = new OutputLog()
        log.follow(child.stdout)
        log.follow(child.stderr)
        child.stdin.write('watch key\nwatch other\n')
        await hasWatchers(2)
        await root.call(KVService.Put, { key: toBytes('filler') })
        const { header } = await root.call(KVService.Put, { key: toBytes('filler') })
        await root.call(KVService.Compact, { revision: BigInt(header!.revision), physical: true })

        await root.call(AuthService.RoleDelete, { role: 'other' })
        await root.call(KVService.Put, { key: toBytes('other'), value: toBytes('secret') })
        await root.call(KVService.Put, { key: toBytes('key'), value: toBytes('permitted') })
        await log.waitFor(/permission denied/)
        await log.waitFor(/^permitted$/)
        assert.equal(log.find(/secret|compacted/), undefined)
      },
    )

for (const isCompacted of [false, true])
  void test(`a watcher gets ${isCompacted ? 'a' : 'no'} last progress notification if its start is ${isCompacted ? '' : 'not '}compacted`, async (t) => {
    const { root, wires, hasWatchers } = await start(t, [])
    const outcomes = Promise.all(wires.map((wire) => watch(wire)))
    await hasWatchers(wires.length)
    await root.call(KVService.Put, { key: toBytes('filler') })
    const { header } = await root.call(KVService.Put, { key: toBytes('filler') })
    if (isCompacted)
      await root.call(KVService.Compact, { revision: BigInt(header!.revision), physical: true })
    await enableAuth(root)
    for (const outcome of await outcomes)
      assert.match(outcome, isCompacted ? /^progress$/ : /user name is empty$/)
  })

void test('a caller that has lost its write permission while it waited gets no lock and wins no election', async (t) => {
  const { member, root, hasWatchers } = await start(t, ['app'])
  await enableAuth(root)
  const wire = grpcWire(t, member)
  const token = await signIn(root, 'app')
  const lease = async () => (await root.call(LeaseService.LeaseGrant, { TTL: 600n })).ID
  const name = toBytes('key')
  const { key } = await root.call(v3lockpb.LockService.Lock, { name, lease: await lease() })
  const calls = [
    wire.call(v3lockpb.LockService.Lock, { name, lease: await lease() }, { token }),
    wire.call(v3electionpb.ElectionService.Campaign, { name, lease: await lease() }, { token }),
  ]
  await hasWatchers(calls.length)
  const perm = { ...range, permType: authpb.PermissionType.READ }
  await root.call(AuthService.RoleGrantPermission, { name: 'app', perm })
  await root.call(v3lockpb.LockService.Unlock, { key })
  for (const { error } of await Promise.all(calls)) assert.equal(error, '2 etcdserver: permission denied')
  assert.equal((await root.call(KVService.Range, range)).kvs.length, 0)
})

void test('a revocation ends Observe, and the calls that wait for a lock or an election, whose keys go', async (t) => {
  const { member, root, hasWatchers } = await start(t, ['app'])
  await enableAuth(root)
  const wire = grpcWire(t, member)
  const token = await signIn(root, 'app')
  const lease = async () => (await root.call(LeaseService.LeaseGrant, { TTL: 600n })).ID
  const name = toBytes('key')
  await root.call(v3lockpb.LockService.Lock, { name, lease: await lease() })
  const calls = [
    wire.call(v3lockpb.LockService.Lock, { name, lease: await lease() }, { token }),
    wire.call(v3electionpb.ElectionService.Campaign, { name, lease: await lease() }, { token }),
    wire.call(v3electionpb.ElectionService.Observe, { name }, { token }),
  ]
  await hasWatchers(calls.length)
  await root.call(AuthService.RoleDelete, { role: 'app' })
  for (const { error } of await Promise.all(calls)) assert.match(error, /^2 .*etcdserver: permission denied$/)
  assert.equal((await root.call(KVService.Range, range)).kvs.length, 1)
})

void test('revocations end the watches of v2', async (t) => {
  const { member, root } = await start(t, [])
  const as = (user: string) => ({ authorization: `Basic ${btoa(`${user}:${user}`)}` })
  const send = async (method: string, path: string, body?: object): Promise<void> => {
    const headers = { ...as('root'), 'content-type': 'application/json' }
    const response = await fetch(`${member.clientUrl}/v2/${path}`, {
      method,
      headers,
      body: JSON.stringify(body),
    })
    assert.ok(response.ok, `${method} ${path}: ${await response.text()}`)
  }
  const watchV2 = (headers = {}) =>
    Promise.all(
      ['', '&stream=true'].map((query) =>
        fetch(`${member.clientUrl}/v2/keys/key?wait=true${query}`, { headers }),
      ),
    )
  const assertDenied = async (responses: readonly Response[]): Promise<void> => {
    for (const response of responses) assert.match(await response.text(), /^\{"errorCode":110,[^\n]*\}\n$/)
  }

  // Authentication in v3 closes the API.
  const beforeV3 = await watchV2()
  const [fromGo] = await watchV2({ 'user-agent': 'Go-http-client/1.1' })
  await enableAuth(root)
  await assertDenied(beforeV3)
  assert.equal(await fromGo!.text(), '', 'the Go client repeats the request, and gets the error then')
  await root.call(AuthService.AuthDisable, {})

  const read = { kv: { read: ['/key'], write: [] } }
  await send('PUT', 'auth/users/root', { user: 'root', password: 'root' })
  await send('PUT', 'auth/roles/guest', { role: 'guest' })
  const changes = {
    deleted: () => send('DELETE', 'auth/users/deleted'),
    password: () => send('PUT', 'auth/users/password', { user: 'password', password: 'new' }),
    role: () => send('PUT', 'auth/users/role', { user: 'role', revoke: ['role'] }),
    permission: () => send('PUT', 'auth/roles/permission', { role: 'permission', revoke: read }),
  }
  for (const user of ['permitted', ...Object.keys(changes)]) {
    await send('PUT', `auth/roles/${user}`, { role: user, permissions: read })
    await send('PUT', `auth/users/${user}`, { user, password: user, roles: [user] })
  }
  const [anonymous, [permitted]] = [await watchV2(), await watchV2(as('permitted'))]
  await send('PUT', 'auth/enable')
  await assertDenied(anonymous)
  for (const [user, change] of Object.entries(changes)) {
    const responses = await watchV2(as(user))
    await change()
    await send('PUT', `keys/key?value=${user}`)
    await assertDenied(responses)
  }
  assert.match(await permitted!.text(), /"value":"deleted"/)
})
