// Authentication in mixed clusters: etcd-ts and etcd members must make the same decisions.
import assert from 'node:assert/strict'
import { etcdserverpb } from '@etcd-ts/api'
import { type ClusterMember, type GrpcClient, GrpcError, toBytes } from '@etcd-ts/testkit'
import { addRole, addUser, signIn } from '../auth/users.ts'

const { AuthService, KVService } = etcdserverpb

const DENIED = 'etcdserver: permission denied'
/** The gRPC codes PermissionDenied and Unauthenticated. */
const DECISIONS: readonly number[] = [7, 16]

let usersAdded = 0

/** Enables authentication. The test certificate has the role `root`, alice has the role `team`, and bob has none. */
export async function protect(grpc: GrpcClient): Promise<void> {
  await addRole(grpc, 'team', [
    ['READWRITE', 'team/', 'team0'],
    ['READ', 'shared'],
  ])
  await addUser(grpc, 'alice', 'team')
  await addUser(grpc, 'bob')
  await addUser(grpc, 'root', 'root')
  await addUser(grpc, 'localhost', 'root')
  await grpc.call(AuthService.AuthEnable, {})
}

/** Asserts that all members decide alike about the first users, and about one that is added and changed at `through`. */
export async function checkPermissions(
  members: readonly ClusterMember[],
  through: ClusterMember,
): Promise<void> {
  const name = `user ${usersAdded++}`
  await addUser(through.grpc, name, 'team')
  // A token of one member is valid at all of them.
  const tokens = { alice: await signIn(members[0]!.grpc, 'alice'), added: await signIn(through.grpc, name) }
  for (const member of members) await assertDecisions(member, tokens)
  await through.grpc.call(AuthService.UserRevokeRole, { name, role: 'team' })
  await through.grpc.call(AuthService.UserChangePassword, { name, password: 'new' })
  for (const { grpc } of members) {
    await signIn(grpc, name, 'new')
    await assert.rejects(signIn(grpc, name), GrpcError)
  }
}

async function assertDecisions(
  { name, grpc }: ClusterMember,
  tokens: { alice: string; added: string },
): Promise<void> {
  const as = (token: string): { metadata: { token: string } } => ({ metadata: { token } })
  const [alice, added, bob] = [as(tokens.alice), as(tokens.added), as(await signIn(grpc, 'bob'))]
  const range = (key: string, rangeEnd = ''): { key: Uint8Array; rangeEnd: Uint8Array } => ({
    key: toBytes(key),
    rangeEnd: toBytes(rangeEnd),
  })
  const { Put, Range, DeleteRange } = KVService
  const cases: readonly [call: Promise<unknown>, expected: string][] = [
    [grpc.call(Put, { key: toBytes('team/a') }, alice), 'allowed'],
    [grpc.call(Put, { key: toBytes('team/a') }, added), 'allowed'],
    [grpc.call(Put, { key: toBytes('team/a') }, bob), DENIED],
    [grpc.call(Put, { key: toBytes('team/a') }, as('abcdefghijklmnop.1')), 'etcdserver: invalid auth token'],
    [grpc.call(Put, { key: toBytes('shared') }, added), DENIED],
    [grpc.call(Range, range('shared'), alice), 'allowed'],
    [grpc.call(Range, range('team/', 'team0'), added), 'allowed'],
    [grpc.call(Range, range('team/', 'team1'), alice), DENIED],
    [grpc.call(DeleteRange, range('a', 'z'), alice), DENIED],
    [grpc.call(AuthService.RoleAdd, { name: 'mine' }, alice), DENIED],
  ]
  assert.deepEqual(
    { [name]: await Promise.all(cases.map(([call]) => decisionOf(call))) },
    { [name]: cases.map(([, expected]) => expected) },
  )
}

async function decisionOf(call: Promise<unknown>): Promise<string> {
  try {
    await call
    return 'allowed'
  } catch (error) {
    if (error instanceof GrpcError && DECISIONS.includes(error.code)) return error.text
    throw error
  }
}
