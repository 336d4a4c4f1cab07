// Every call and every HTTP route, with real processes, wherever two features meet.
import assert from 'node:assert/strict'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { type ServiceMethod, etcdserverpb, healthpb, services } from '@etcd-ts/api'
import { clientRoutes, methodTable, peerRoutes } from '@etcd-ts/server'
import { type Scope, count, inCi } from '@etcd-ts/testkit'
import { checkRow, signInCallers } from '../auth/check-row.ts'
import { callers, rows as permissionRows } from '../auth/matrix.ts'
import { type Address, type Wire, grpcWire, httpSender, jsonWire, webSocketWire } from '../auth/wires.ts'
import { type CallRow, callRows } from './calls.ts'
import { type Factor, type Features, cases, factors } from './cases.ts'
import { type RouteRow, clientRouteRows, peerRouteRows } from './routes.ts'
import { TwoMembers } from './two-members.ts'
import { World } from './world.ts'

const NOT_FOR_LEARNERS = /rpc not supported for learner$/
const UNSERVED = { ...healthpb.HealthService.Check, path: '/grpc.health.v1.Health/Unknown' }

void test('every method and every route has its rows', () => {
  const pathsOf = (rows: readonly { readonly method: ServiceMethod }[]): Set<string> =>
    new Set(rows.map(({ method }) => method.path))
  const all = new Set(
    Object.values(services).flatMap((methods) => Object.values(methods).map(({ path }) => path)),
  )
  assert.deepEqual(new Set(methodTable.keys()), all, 'server/src/api/rpc/method-table.ts')
  assert.deepEqual(pathsOf(callRows), all, 'features/calls.ts')
  assert.deepEqual(pathsOf(permissionRows), all, 'auth/matrix.ts')
  for (const [rows, routes] of [
    [clientRouteRows, clientRoutes],
    [peerRouteRows, peerRoutes],
  ] as const)
    assert.deepEqual(new Set(rows.map(({ route }) => route)), new Set(routes.map(({ path }) => path)))
})

void test('every two values of different features meet in a case', () => {
  const names = Object.keys(factors) as Factor[]
  for (const [i, first] of names.entries()) {
    for (const second of names.slice(i + 1)) {
      // A learner rejects most calls, so two other features have not met there.
      const counted = Object.values(cases)
        .flat()
        .filter(({ role }) => role !== 'learner' || first === 'role' || second === 'role')
      const met = new Set(counted.map((features) => `${features[first]} ${features[second]}`))
      // The gRPC proxy has no JSON gateway.
      if (first === 'proxy' && second === 'wire') met.add('grpc-proxy JSON')
      assert.equal(met.size, factors[first].length * factors[second].length, `${first} and ${second}`)
    }
  }
})

/** With `ETCD_TS_SCALE` above 1, each case runs over both gRPC and JSON. */
const wiresPerCase = count({ ci: 1, local: 1 })

for (const [tokens, all] of Object.entries(inCi ? cases : { simple: cases.simple.slice(0, 3) })) {
  void test(`every call and route works in a cluster with ${tokens} tokens`, async (t) => {
    const members = await TwoMembers.start(t, tokens, all[0]!.audit)
    for (const features of all) {
      const title = Object.entries(features).map(([name, value]) => `${name} ${value}`)
      await t.test(title.join(', '), (t) => checkCase(t, members, features))
    }
  })
}

async function checkCase(scope: Scope, members: TwoMembers, features: Features): Promise<void> {
  const world = await World.start(scope, members, features)
  const { grpcAddress, httpAddress, target } = world.parts
  const [grpc, json] = [grpcWire(scope, grpcAddress), jsonWire(scope, httpAddress)]
  const webSocket = webSocketWire(httpAddress)
  const wiresOf = (method: ServiceMethod): Wire[] => {
    if (!json.has(method)) return [grpc]
    const ofGateway = method.serverStreaming ? [json, webSocket] : [json]
    if (wiresPerCase > 1) return [grpc, ...ofGateway]
    return features.wire === 'gRPC' ? [grpc] : ofGateway
  }

  if (world.hasAuth) await checkRejections(world, wiresOf)
  for (const row of callRows) {
    for (const wire of wiresOf(row.method)) {
      await checkCall(world, row, wire).catch((cause: unknown) => {
        throw new Error(`${row.method.path} by ${wire.name}: ${String(cause)}`, { cause })
      })
    }
  }
  assert.match((await grpc.call(UNSERVED, {})).error, /^12 unknown method/)
  await checkRoutes(world, clientRouteRows, httpAddress)
  await checkRoutes(world, peerRouteRows, { endpoint: new URL(target.peerUrl).host })
  if (features.proxy === 'grpc-proxy') {
    const rows = clientRouteRows.filter(({ route }) => route === '/metrics' || route === '/health')
    // The health of the proxy is that of a linearizable read.
    await checkRoutes(
      world,
      rows.map((row) => (row.route === '/health' ? { ...row, atLearner: /^503 / } : row)),
      grpcAddress,
    )
  }
}

/** A request without permission is rejected, changes nothing, and appears in the audit log. */
async function checkRejections(world: World, wiresOf: (method: ServiceMethod) => Wire[]): Promise<void> {
  const { features, target } = world.parts
  const tokens = await signInCallers(world.admin)
  await world.refresh()
  const stateOf = async (): Promise<unknown> => [
    await world.revision(),
    (await world.admin.call(etcdserverpb.AuthService.AuthStatus, {})).authRevision,
  ]
  const before = await stateOf()
  for (const [i, row] of permissionRows.entries()) {
    const { method, may } = row
    if (!target.isVoter && !isServedByLearners(row)) continue
    // auth-matrix.test.ts covers all callers. This uses the anonymous one, and rotates through the others.
    const others = callers.filter((caller) => caller !== 'nobody' && !may.includes(caller))
    if (others.length === 0) continue
    const rejected = ['nobody', others[i % others.length]!] as const
    for (const wire of wiresOf(method)) {
      const isOwnOfProxy = method === etcdserverpb.ClusterService.MemberList && wire.name === 'gRPC'
      if (isOwnOfProxy && features.proxy === 'grpc-proxy') continue
      world.newAuditLines()
      await Promise.all(rejected.map((caller) => checkRow(row, wire, caller, tokens)))
      const users = world
        .newAuditLines()
        ?.filter(({ result }) => result !== 'ok')
        .map(({ user = '' }) => user)
      const expected = rejected.map((caller) => (caller === 'nobody' || caller === 'forger' ? '' : caller))
      if (users !== undefined)
        assert.deepEqual(users.toSorted(), expected.toSorted(), `audit of ${method.path} by ${wire.name}`)
    }
  }
  assert.deepEqual(await stateOf(), before)
}

function isServedByLearners({ method, request }: (typeof permissionRows)[number]): boolean {
  if (method === etcdserverpb.KVService.Range) return 'serializable' in request
  return callRows.some((row) => row.method === method && row.isServedByLearners)
}

async function checkCall(world: World, row: CallRow, wire: Wire): Promise<void> {
  const { method, header } = row
  const { features, target } = world.parts
  if (!target.isVoter && !row.isServedByLearners) {
    if (method === etcdserverpb.ClusterService.MemberList && features.proxy === 'grpc-proxy') return
    // The gRPC proxy contacts a member only for a stream's first watcher.
    const request =
      method === etcdserverpb.WatchService.Watch ? { requestUnion: { case: 'createRequest', value: {} } } : {}
    assert.match((await wire.call(method, request, { token: world.admin.token })).error, NOT_FOR_LEARNERS)
    return
  }
  const plan = await row.plan(world, Buffer.from(`${world.newName()}/`))
  if (!target.isVoter) await world.refresh()
  world.newAuditLines()
  const { responses, error } = await wire.call(method, plan.request, {
    token: world.admin.token,
    count: plan.count,
  })
  const lines = world.newAuditLines()
  assert.match(error, plan.error ?? /^$/)
  const [first] = responses as { header?: etcdserverpb.ResponseHeader; succeeded?: boolean }[]
  await plan.check?.(first as never, responses as never[])
  if (method.path.startsWith('/etcdserverpb.Auth/')) await world.refresh()

  if (plan.error === undefined && header !== 'none') {
    assert.equal(first?.header?.memberId, target.id)
    if (header === undefined) assert.equal(first.header.revision, await world.revision())
  }
  if (lines === undefined) return
  const expected = {
    user: world.hasAuth ? 'root' : undefined,
    address: '127.0.0.1',
    method: row.audited === true ? method.path.split('/').at(-1) : row.audited,
    revision: first?.header?.revision,
    result: error === '' ? 'ok' : error.replace(/^\d+ /, ''),
  }
  assert.deepEqual(
    lines.map(({ user, address, method, revision, result }) => ({ user, address, method, revision, result })),
    row.audited === undefined ? [] : [expected],
  )
  if (method === etcdserverpb.KVService.Txn) assert.equal(lines[0]?.succeeded, first?.succeeded)
}

async function checkRoutes(world: World, rows: readonly RouteRow[], address: Address): Promise<void> {
  const send = httpSender(world.parts.scope, address)
  const headers = { 'content-type': 'application/json' }
  for (const { route, method, path = route, body = '', response, withAuth, atLearner } of rows) {
    const got = await send(method, path, { headers, body })
    const expected = (!world.parts.target.isVoter && atLearner) || (world.hasAuth && withAuth) || response
    const told = `${got.statusCode} ${await text(got)}`
    assert.match(told, expected, `${method} ${path}: ${told.slice(0, 200)}`)
  }
}
