// The v2 API and the peer port while v3 authentication is on.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { parseServerArguments, startMember } from '@etcd-ts/server'
import {
  ClusterProcess,
  GrpcClient,
  type Scope,
  ServerProcess,
  eventually,
  findEtcd,
  freeAfter,
  makeTempDir,
  ourServer,
  reservePort,
  skipWithout,
} from '@etcd-ts/testkit'
import { QUICK_PASSWORDS, addUser, enableAuth, signIn } from './users.ts'
import { httpSender } from './wires.ts'

const { AuthService, ClusterService } = etcdserverpb
const etcd34 = findEtcd('3.4')
const WARNING = /v3 authentication does not protect the v2 API/

const basic = (name: string, password = name): string => `Basic ${btoa(`${name}:${password}`)}`

/** @returns the status, a blank and the body */
async function send(url: string, method = 'GET', authorization = '', body?: object): Promise<string> {
  const headers = { 'content-type': 'application/json', ...(authorization !== '' && { authorization }) }
  const response = await fetch(url, {
    method,
    headers,
    body: body === undefined ? null : JSON.stringify(body),
  })
  return `${response.status} ${await response.text()}`
}

async function stateOf(url: string): Promise<string | undefined> {
  return /^etcd_ts_v2_api_state\{state="(\w+)"\} 1$/m.exec(await send(`${url}/metrics`))?.[1]
}

function connect(scope: Scope, endpoint: string): GrpcClient {
  const grpc = new GrpcClient(endpoint)
  freeAfter(scope, () => grpc.close())
  return grpc
}

void test('an unused v2 API is closed, and only root changes members through it', async (t) => {
  const { clientUrl: url, endpoint } = await ServerProcess.start(t, { flags: [QUICK_PASSWORDS] })
  const grpc = connect(t, endpoint)
  assert.equal(await stateOf(url), undefined)
  await addUser(grpc, 'alice')
  await grpc.call(AuthService.UserAdd, { name: 'certified', options: { noPassword: true } })
  await enableAuth(grpc)
  await grpc.call(AuthService.UserGrantRole, { user: 'certified', role: 'root' })
  const alice = await signIn(grpc, 'alice')
  const logIndex = async (): Promise<number> =>
    (await grpc.call(etcdserverpb.MaintenanceService.Status, {})).raftIndex
  const before = await logIndex()

  assert.equal(await stateOf(url), 'closed')
  // Credentials that the v2 API would ignore are no way in.
  for (const who of ['', basic('anybody'), basic('root')]) {
    assert.match(await send(`${url}/v2/keys/a?value=b`, 'PUT', who), /^401 {"errorCode":110,.*--enable-v2/)
    const user = { user: 'root', password: 'mine' }
    assert.match(await send(`${url}/v2/auth/users/root`, 'PUT', who, user), /^401 .*--enable-v2/)
  }
  const [{ ID }] = (await grpc.call(ClusterService.MemberList, {})).members as [etcdserverpb.Member]
  const self = `${url}/v2/members/${ID.toString(16)}`
  const peers = { peerURLs: [`http://127.0.0.1:${await reservePort(t)}`] }
  for (const who of ['', alice, basic('alice'), basic('root', 'wrong'), basic('certified', ''), 'forged.1']) {
    assert.match(await send(`${url}/v2/members`, 'POST', who, peers), /^401 .*role root/)
    assert.match(await send(self, 'PUT', who, peers), /^401 .*role root/)
    assert.match(await send(self, 'DELETE', who), /^401 .*role root/)
  }
  assert.equal(await logIndex(), before)

  assert.match(await send(`${url}/v2/members`, 'GET', alice), /^200 /)
  for (const who of [grpc.token, `Bearer ${grpc.token}`, basic('root')])
    assert.match(await send(self, 'PUT', who, peers), /^204 /)
  await grpc.call(AuthService.AuthDisable, {})
  assert.match(await send(`${url}/v2/keys/a?value=b`, 'PUT'), /^201 /)
})

void test('a v2 store that is in use is closed, until root has protected it', async (t) => {
  const { clientUrl: url, endpoint } = await ServerProcess.start(t, { flags: [QUICK_PASSWORDS] })
  const grpc = connect(t, endpoint)
  await send(`${url}/v2/keys/a?value=b`, 'PUT')
  await addUser(grpc, 'alice')
  await enableAuth(grpc)
  const [v2Root, alice] = [basic('root', 'v2'), await signIn(grpc, 'alice')]
  const assertClosed = async (): Promise<void> => {
    assert.equal(await stateOf(url), 'closed')
    for (const who of ['', alice, grpc.token, v2Root])
      for (const method of ['GET', 'PUT', 'DELETE'])
        assert.match(await send(`${url}/v2/keys/a`, method, who), /^401 .*role guest.*--enable-v2/)
  }
  for (const [method, path, who, body] of [
    ['PUT', 'users/root', grpc.token, { user: 'root', password: 'v2' }],
    ['PUT', 'enable', grpc.token],
    ['DELETE', 'roles/guest', v2Root],
  ] as const) {
    await assertClosed()
    for (const other of ['', alice, basic('alice')])
      assert.match(await send(`${url}/v2/auth/${path}`, method, other, body), /^401 /)
    assert.match(await send(`${url}/v2/auth/${path}`, method, who, body), /^20[01] /)
  }
  assert.equal(await stateOf(url), 'protected')
  assert.match(await send(`${url}/v2/keys/a`), /^401 /)
  assert.match(await send(`${url}/v2/keys/a`, 'GET', v2Root), /^200 .*"value":"b"/)

  assert.match(await send(`${url}/v2/auth/enable`, 'DELETE', v2Root), /^200 /)
  await assertClosed()
})

void test(
  'v2 keys that etcd 3.4 has left in the data directory are closed',
  { skip: skipWithout(etcd34, 'etcd 3.4') },
  async (t) => {
    const server = await ServerProcess.start(t, {
      program: etcd34!.server,
      flags: [QUICK_PASSWORDS, '--enable-v2'],
    })
    assert.match(await send(`${server.clientUrl}/v2/keys/a?value=b`, 'PUT'), /^201 /)
    await enableAuth(connect(t, server.endpoint))
    await server.stop()
    server.program = ourServer()
    server.flags = []
    await server.start()
    assert.match(await send(`${server.clientUrl}/v2/keys/a`), /^401 .*--enable-v2/)
  },
)

void test('with --enable-v2, a v2 store stays open, with a warning until it is protected', async (t) => {
  const server = await ServerProcess.start(t, { flags: [QUICK_PASSWORDS, '--enable-v2'] })
  const { clientUrl: url } = server
  await send(`${url}/v2/keys/a?value=b`, 'PUT')
  await enableAuth(connect(t, server.endpoint))
  assert.match(await send(`${url}/v2/keys/a?value=c`, 'PUT'), /^200 /)
  assert.match(await send(`${url}/v2/members/1`, 'DELETE'), /^401 /)
  assert.equal(await stateOf(url), 'unprotected')
  await server.log.waitFor(WARNING, { timeoutMs: 60_000 })

  await send(`${url}/v2/auth/users/root`, 'PUT', '', { user: 'root', password: 'v2' })
  await send(`${url}/v2/keys/a`, 'DELETE')
  await send(`${url}/v2/auth/enable`, 'PUT')
  assert.equal(await stateOf(url), 'unprotected')
  await send(`${url}/v2/auth/roles/guest`, 'DELETE', basic('root', 'v2'))
  assert.equal(await stateOf(url), 'protected')
  assert.match(await send(`${url}/v2/keys/a?value=b`, 'PUT', basic('root', 'v2')), /^201 /)
  // The root of the v2 API is another user.
  assert.match(await send(`${url}/v2/members/1`, 'DELETE', basic('root', 'v2')), /^401 /)
})

void test('--enable-v2 opens an empty v2 store, however it is given', async (t) => {
  const file = join(makeTempDir(t, 'config'), 'etcd.yaml')
  writeFileSync(file, 'enable-v2: true\n')
  const isRequested = (args: string[], env = {}): boolean => {
    const parsed = parseServerArguments(args, env, (path) => readFileSync(path, 'utf8'))
    assert.ok(parsed.kind === 'run')
    return parsed.config.isV2Requested
  }
  assert.deepEqual(
    [
      isRequested([]),
      isRequested(['--enable-v2']),
      isRequested([], { ETCD_ENABLE_V2: 'true' }),
      isRequested([`--config-file=${file}`]),
    ],
    [false, true, true, true],
  )

  const member = await startMember({ enableV2: true, bcryptCost: 4 })
  freeAfter(t, () => member.close())
  const url = member.endpoints[0]!
  await enableAuth(connect(t, new URL(url).host))
  assert.equal(await stateOf(url), 'unprotected')
  assert.match(await send(`${url}/v2/keys/a?value=b`, 'PUT'), /^201 /)
  assert.match(await send(`${url}/v2/members/1`, 'DELETE'), /^401 /)
})

void test('the peer port promotes a learner for root or for a member, and for nobody else', async (t) => {
  const cluster = await ClusterProcess.start(t, { size: 1, flags: [QUICK_PASSWORDS] })
  const leader = cluster.members[0]!
  await addUser(leader.grpc, 'alice')
  await enableAuth(leader.grpc)
  const promote = `${leader.peerUrl}/members/promote/1`
  assert.match(await send(promote, 'POST'), /^500 .*user name is empty/)
  assert.match(await send(promote, 'POST', await signIn(leader.grpc, 'alice')), /^500 .*permission denied/)
  assert.match(await send(promote, 'POST', basic('root')), /^500 .*invalid auth token/)
  assert.match(await send(promote, 'POST', leader.grpc.token), /^404 /)

  await cluster.join({ learner: true, flags: ['--become-voter'] })
  await eventually('the learner is promoted', 120_000, async () => {
    const { members } = await leader.grpc.call(ClusterService.MemberList, {})
    return members.some(({ isLearner }) => isLearner) ? undefined : true
  })
})

void test('a write keeps its body while the member catches up to authorize it', async (t) => {
  const { clientUrl } = await ServerProcess.start(t, { flags: [QUICK_PASSWORDS] })
  const headers = { 'content-type': 'application/json' }
  await fetch(`${clientUrl}/v2/auth/users/root`, {
    method: 'PUT',
    headers,
    body: '{"user":"root","password":"root"}',
  })
  // On a new connection, which the parser for plain requests serves.
  const send = httpSender(t, { endpoint: new URL(clientUrl).host })
  const form = { 'content-type': 'application/x-www-form-urlencoded' }
  for (const method of ['PUT', 'POST'])
    assert.match(
      await text(await send(method, `/v2/keys/${method}`, { headers: form, body: 'value=1' })),
      /"value":"1"/,
    )
})
