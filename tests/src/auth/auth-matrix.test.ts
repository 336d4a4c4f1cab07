// Every call, by every kind of user, over gRPC and through the JSON gateway: at each member of a cluster, one of which has
// its users and roles from a snapshot.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type JsonValue, etcdserverpb, formatJson, gatewayMethods } from '@etcd-ts/api'
import {
  type ClusterMember,
  ClusterProcess,
  GrpcError,
  HttpClient,
  type Scope,
  freeAfter,
  inCi,
  toBytes,
} from '@etcd-ts/testkit'
import { type Caller, type Row, callers, rows } from './matrix.ts'
import { QUICK_PASSWORDS, addRole, addUser, enableAuth, signIn, signInAtAll } from './users.ts'

const FORGED = 'abcdefghijklmnop.1'
const paths = new Map([...gatewayMethods].map(([path, { path: method }]) => [method, path]))

/** The text of a refusal for each caller who has no right to a call. */
const refusals: Readonly<Record<Caller, string>> = {
  nobody: 'user name is empty',
  forger: 'invalid auth token',
  plain: 'permission denied',
  reader: 'permission denied',
  writer: 'permission denied',
  root: 'permission denied',
}
const OF_AUTH = /(?:user name is empty|invalid auth token|permission denied|revision of auth store is old)$/
const TIMED_OUT = 'etcdserver: request timed out'

/** A status in the words of gRPC; empty for success. */
type Call = (row: Row, token: string | undefined) => Promise<string>

function byGrpc(member: ClusterMember): Call {
  return async ({ method, request }, token) => {
    try {
      // Without a token of its own, a call would have that of the harness.
      const harness = member.grpc.token
      member.grpc.token = token
      const call = member.grpc.bytes(method.path, method.request.encode(request))
      member.grpc.token = harness
      await call
      return ''
    } catch (error) {
      if (error instanceof GrpcError) return `${error.code} ${error.text}`
      throw error
    }
  }
}

function byGateway(scope: Scope, member: ClusterMember): Call {
  const http = new HttpClient(member.server.clientUrl)
  freeAfter(scope, () => http.close())
  return async ({ method, request }, token) => {
    const body = formatJson(method.request.toJson(method.request.create(request)))
    const headers = token === undefined ? {} : { authorization: token }
    const answer = await http.post(paths.get(method.path)!, body, headers)
    if (answer.status === 200) return ''
    const { code = 0, message = '' } = JSON.parse(answer.body) as { code?: number; message?: string }
    return `${code} ${message}`
  }
}

void test('each call is answered for those alone who have a right to it', async (t) => {
  const flags = [QUICK_PASSWORDS, '--snapshot-count=20', '--snapshot-catchup-entries=5']
  const cluster = await ClusterProcess.start(t, { size: inCi ? 3 : 1, flags })
  const [first, , away] = cluster.members as [ClusterMember, ClusterMember?, ClusterMember?]
  await away?.kill()
  await addRole(first.grpc, 'reader', [['READ', 'k', 'l']])
  await addRole(first.grpc, 'writer', [['WRITE', 'k', 'l']])
  await addUser(first.grpc, 'plain')
  await addUser(first.grpc, 'reader', 'reader')
  await addUser(first.grpc, 'writer', 'writer')
  await enableAuth(first.grpc)
  for (let i = 0; i < 50; i++)
    await first.grpc.call(etcdserverpb.KVService.Put, { key: toBytes('k'), value: toBytes(`${i}`) })
  await away?.start()
  await signInAtAll(cluster.members)

  for (const member of cluster.members) {
    const tokens: Partial<Record<Caller, string>> = { forger: FORGED }
    for (const name of ['plain', 'reader', 'writer', 'root'] as const)
      tokens[name] = await signIn(member.grpc, name)
    for (const call of [byGrpc(member), byGateway(t, member)])
      await Promise.all(rows.map((row) => checkRow(row, call, tokens)))
  }
})

async function checkRow(row: Row, call: Call, tokens: Partial<Record<Caller, string>>): Promise<void> {
  const calling = callers.filter((caller) => caller !== 'root' || !row.notAsRoot)
  const statusOf = async (caller: Caller): Promise<string> => {
    const status = await call(row, tokens[caller])
    // While the members elect a leader, they say nothing about rights.
    return !row.may.includes(caller) && status.includes(TIMED_OUT) ? statusOf(caller) : status
  }
  const statuses = await Promise.all(calling.map(statusOf))
  for (const [i, caller] of calling.entries()) {
    const status = statuses[i]!
    const what = `${row.method.path} ${formatJson(describe(row))} as ${caller}: "${status}"`
    if (row.may.includes(caller)) {
      assert.doesNotMatch(status, OF_AUTH, what)
      continue
    }
    const text = `${row.isPlain ? 'auth' : 'etcdserver'}: ${refusals[caller]}`
    assert.ok(status.endsWith(text), `${what}, expected ${text}`)
    if (row.isPlain) assert.equal(status, `2 ${text}`)
  }
}

function describe({ method, request }: Row): JsonValue {
  return method.request.toJson(method.request.create(request))
}
