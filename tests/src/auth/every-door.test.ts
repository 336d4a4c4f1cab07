// One state, one door: under every setting of TLS and authentication, a stranger tries every route on every listener.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { etcdserverpb, gatewayMethods } from '@etcd-ts/api'
import { clientRoutes, methodTable } from '@etcd-ts/server'
import {
  GrpcClient,
  type Scope,
  type ServerProcess,
  freeAfter,
  makeTempDir,
  ourServer,
  reservePort,
} from '@etcd-ts/testkit'
import { TestCa } from '../certificates/test-ca.ts'
import { startGrpcProxy, startProxy } from '../common/proxies.ts'
import { KEY, protobufOf, typicalMessage } from '../hostile/messages.ts'
import { routesOf } from '../hostile/routes.ts'
import { CLIENT_SETTINGS, Deployment, PEER_SETTINGS, type Settings } from './listener-settings.ts'
import { type Door, NOT_SERVED, Stranger } from './stranger.ts'
import { enableAuth } from './users.ts'

const { AuthService, ClusterService, KVService, MaintenanceService } = etcdserverpb

const SECRET = 'the-secret'
const JOIN_METHOD = /\/(?:Member(?:List|Add|Remove|Promote)|Authenticate)$/
const WEAK_PEER_URL = /^error this peer URL is less protected/
const DENIED =
  /user name is empty|permission denied|user name not found|authentication failed|CommonName of client/
/** What the peer protocol tells anybody who can connect, as in etcd. None of it has keys, values or users. */
const PEER_PROTOCOL =
  /^\/(?:version|members|members\/(?:space|hashkv)|downgrade\/enabled|raft\/probing|leases\/.*)$/

const httpRoutes = [...routesOf.client, ...routesOf.peer].filter(({ protocol }) => protocol === 'HTTP/1.1')

/** A listener, and what may happen there to one stranger. */
interface Attempt {
  readonly title: string
  readonly stranger: Stranger
  readonly kind: 'client' | 'peer'
  /** Whether the client port would reject the connection. */
  readonly isLockedOut: boolean
}

function isPublic(path: string): boolean {
  const method = methodTable.get(gatewayMethods.get(path)?.path ?? path)
  if (method !== undefined) return method.needs === 'nothing'
  return clientRoutes.some(
    (route) => 'needs' in route && route.needs === 'nothing' && path.startsWith(route.path),
  )
}

async function tryMethods({ title, stranger, kind, isLockedOut }: Attempt): Promise<void> {
  for (const [path, { method }] of methodTable) {
    const outcome = await stranger.call(path, protobufOf(typicalMessage(method.request)))
    const what = `${title}: ${path}: ${outcome}`
    assert.ok(!outcome.includes(SECRET), what)
    if (outcome === NOT_SERVED) continue
    if (kind === 'peer') assert.match(path, JOIN_METHOD, what)
    if (isLockedOut) assert.match(outcome, WEAK_PEER_URL, what)
    else assert.ok(isPublic(path) || DENIED.test(outcome) || WEAK_PEER_URL.test(outcome), what)
  }
}

async function tryRoutes({ title, stranger, kind, isLockedOut }: Attempt): Promise<void> {
  for (const { method, path, typical } of httpRoutes) {
    const outcome = await stranger.request(method, path, typical)
    const what = `${title}: ${method} ${path}: ${outcome}`
    assert.ok(!outcome.includes(SECRET) && !outcome.includes(btoa(SECRET).slice(0, -4)), what)
    if (outcome === NOT_SERVED) continue
    const isRejected = /^(?:30[17]|[45])/.test(outcome) || DENIED.test(outcome)
    if (kind === 'peer') assert.ok(isRejected || PEER_PROTOCOL.test(path), what)
    else assert.ok(!isLockedOut && (isRejected || isPublic(path)), what)
  }
}

/** Runs the attempts, which must leave the keys, the members and the users as they were. */
async function tryAll(admin: GrpcClient, attempts: readonly Attempt[]): Promise<void> {
  const stateOf = async (): Promise<unknown[]> => [
    (await admin.call(MaintenanceService.HashKV, {})).hash,
    (await admin.call(ClusterService.MemberList, {})).members,
    (await admin.call(AuthService.AuthStatus, {})).authRevision,
  ]
  const before = await stateOf()
  await Promise.all(attempts.flatMap((attempt) => [tryMethods(attempt), tryRoutes(attempt)]))
  assert.deepEqual(await stateOf(), before)
}

/** Writes the secret through both APIs. @returns a client that may do everything */
async function fill(
  scope: Scope,
  deployment: Deployment,
  server: ServerProcess,
  http: Door,
): Promise<GrpcClient> {
  const admin = new GrpcClient(server.endpoint, http.hasTls ? deployment.admin : undefined)
  freeAfter(scope, () => admin.close())
  await admin.call(KVService.Put, { key: Buffer.from(KEY), value: Buffer.from(SECRET) })
  const v2 = new Stranger(scope, http, deployment.admin)
  assert.match(await v2.request('PUT', `/v2/keys/${KEY}?value=${SECRET}`, Buffer.of()), /^201 /)
  return admin
}

async function tryMember(scope: Scope, settings: Settings): Promise<void> {
  const deployment = new Deployment(scope, settings)
  const { clientScheme, peerScheme, excluded } = deployment
  const hasTls = clientScheme === 'https'
  const [client, peer, http, metrics] = [
    await reservePort(scope),
    await reservePort(scope),
    await reservePort(scope),
    await reservePort(scope),
  ]
  const socketFile = join(makeTempDir(scope, 'unix'), 'client:0')
  // The other listeners have the client port's settings, whatever those of the peers are.
  const hasAll = settings.peer === 'plain'
  const others = [
    `--listen-client-urls=${clientScheme}://127.0.0.1:${client},${hasTls ? 'unixs' : 'unix'}://${socketFile}`,
    `--listen-client-http-urls=${clientScheme}://127.0.0.1:${http}`,
    `--listen-metrics-urls=${clientScheme}://127.0.0.1:${metrics}`,
  ]
  const server = await deployment.create({ ports: { client, peer }, flags: hasAll ? others : [] })
  await server.start()
  const admin = await fill(scope, deployment, server, { address: hasAll ? http : client, hasTls })

  const clientAddresses = hasAll
    ? [client, socketFile, http, metrics]
    : settings.peer === 'TLS'
      ? [client]
      : []
  const doors = [
    { kind: 'peer', address: peer, hasTls: peerScheme === 'https' } as const,
    ...clientAddresses.map((address) => ({ kind: 'client', address, hasTls }) as const),
  ]
  const needsCertificate = hasTls && settings.client !== 'TLS'
  const excludesSome = settings.client === 'allowed names' || settings.client === 'a CRL'
  const strangers = [
    { name: 'no certificate' },
    {
      name: 'root of another CA',
      certificate: new TestCa(scope, 'clients').issue('root'),
    },
    ...(excludesSome ? [{ name: 'an excluded client', certificate: excluded }] : []),
  ]
  const attempts = doors.flatMap((door) =>
    strangers.slice(0, door.hasTls ? undefined : 1).map(({ name, certificate }) => ({
      title: `${name} at the ${door.kind} listener ${door.address}`,
      stranger: new Stranger(scope, door, certificate),
      kind: door.kind,
      isLockedOut: needsCertificate,
    })),
  )
  // Without authentication, whoever passes the client port's TLS is no stranger.
  if (needsCertificate) await tryAll(admin, attempts)
  await enableAuth(admin)
  await tryAll(admin, attempts)

  const protectsPassword = !hasTls || (peerScheme === 'https' && settings.peer !== 'auto TLS')
  const login = AuthService.Authenticate.request.encode({ name: 'root', password: 'root' })
  if (!protectsPassword)
    assert.match(await attempts[0]!.stranger.call(AuthService.Authenticate.path, login), WEAK_PEER_URL)
}

void describe(
  'a stranger gets no more than the client port gives',
  { concurrency: 2, timeout: 600_000 },
  () => {
    for (const client of CLIENT_SETTINGS)
      for (const peer of PEER_SETTINGS)
        void test(`clients: ${client}; peers: ${peer}`, (t) => tryMember(t, { client, peer }))

    void test("a certificate of the peers' CA names no user", async (t) => {
      const deployment = new Deployment(t, { client: 'certificates', peer: 'their own CA' })
      const server = await deployment.create({})
      await server.start()
      const admin = await fill(t, deployment, server, { address: server.clientPort, hasTls: true })
      await enableAuth(admin)
      const stranger = new Stranger(
        t,
        { address: server.peerPort, hasTls: true },
        deployment.peerCa.issue('root'),
      )
      await tryAll(admin, [{ title: 'a peer', stranger, kind: 'peer', isLockedOut: false }])
    })

    void test('through the gateway and the gRPC proxy', async (t) => {
      const deployment = new Deployment(t, { client: 'plain', peer: 'plain' })
      const server = await deployment.create({})
      await server.start()
      const admin = await fill(t, deployment, server, { address: server.clientPort, hasTls: false })
      await enableAuth(admin)
      const addresses = [
        (await startProxy(t, ourServer(), ['gateway', 'start', `--endpoints=${server.endpoint}`])).address,
        await startGrpcProxy(t, [server], ['--advertise-client-url=']),
      ]
      const attemptAt = (title: string): Attempt => {
        const stranger = new Stranger(t, { address: Number(title.split(':')[1]), hasTls: false })
        return { title, stranger, kind: 'client', isLockedOut: false }
      }
      await tryAll(admin, addresses.map(attemptAt))
    })
  },
)
