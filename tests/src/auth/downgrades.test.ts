// etcd replaces only a role's first permission with a start key. A downgrade must take effect on the others too.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { authpb, etcdserverpb } from '@etcd-ts/api'
import { ClusterProcess, GrpcClient, ServerProcess, freeAfter } from '@etcd-ts/testkit'
import { type Permission, addRole } from './users.ts'

type Access = Permission[0]

const cases: readonly { readonly grants: readonly Access[]; readonly remaining: readonly Access[] }[] = [
  { grants: ['READWRITE', 'READ'], remaining: ['READ'] },
  { grants: ['READWRITE', 'READWRITE', 'WRITE'], remaining: ['WRITE'] },
  { grants: ['WRITE', 'READ'], remaining: ['READ'] },
  { grants: ['READ', 'WRITE'], remaining: ['WRITE'] },
]

void test('a downgrade replaces a permission that is not the first with its key', async (t) => {
  const cluster = await ClusterProcess.start(t)
  for (const through of cluster.members)
    for (const { grants, remaining } of cases) {
      const role = `${grants.join(', ')} through ${through.server.endpoint}`
      await addRole(through.grpc, role, [
        ['READ', '/app'],
        ...grants.map((access): Permission => [access, '/app', '/apq']),
      ])
      for (const { grpc } of cluster.members) {
        const { perm } = await grpc.call(etcdserverpb.AuthService.RoleGet, { role })
        assert.deepEqual(
          perm.filter(({ rangeEnd }) => rangeEnd.length > 0).map(({ permType }) => permType),
          remaining.map((access) => authpb.PermissionType[access]),
          role,
        )
      }
    }
})

void test('a downgrade of the first permission also removes a later one with its range', async (t) => {
  const grpc = new GrpcClient((await ServerProcess.start(t)).endpoint)
  freeAfter(t, () => grpc.close())
  const { RoleGet, RoleGrantPermission, RoleRevokePermission } = etcdserverpb.AuthService
  const { READ, READWRITE } = authpb.PermissionType
  const [role, key, rangeEnd] = ['role', Buffer.from('/app'), Buffer.from('/apq')]
  await addRole(grpc, role, [
    ['READ', '/app'],
    ['READ', '/app', '/apq'],
    ['WRITE', '/app', '/apq'],
  ])
  await grpc.call(RoleRevokePermission, { role, key })
  for (const permType of [READWRITE, READ])
    await grpc.call(RoleGrantPermission, { name: role, perm: { permType, key, rangeEnd } })
  const { perm } = await grpc.call(RoleGet, { role })
  assert.deepEqual(
    perm.map(({ permType }) => permType),
    [READ],
  )
})
