// Test users, whose passwords equal their names.
import { authpb, etcdserverpb } from '@etcd-ts/api'
import type { ClusterMember, GrpcClient } from '@etcd-ts/testkit'

const { AuthService } = etcdserverpb

/** A low bcrypt cost, which makes password hashing fast. */
export const QUICK_PASSWORDS = '--bcrypt-cost=4'

/** A role's permission on a key range. An empty end means a single key. */
export type Permission = readonly [type: 'READ' | 'WRITE' | 'READWRITE', key: string, rangeEnd?: string]

export async function addRole(
  grpc: GrpcClient,
  name: string,
  permissions: readonly Permission[],
): Promise<void> {
  await grpc.call(AuthService.RoleAdd, { name })
  for (const [type, key, rangeEnd = ''] of permissions) {
    const perm = {
      permType: authpb.PermissionType[type],
      key: Buffer.from(key),
      rangeEnd: Buffer.from(rangeEnd),
    }
    await grpc.call(AuthService.RoleGrantPermission, { name, perm })
  }
}

export async function addUser(grpc: GrpcClient, name: string, ...roles: readonly string[]): Promise<void> {
  await grpc.call(AuthService.UserAdd, { name, password: name })
  for (const role of roles) await grpc.call(AuthService.UserGrantRole, { user: name, role })
}

/** Creates the user `root`, enables authentication, and authenticates the client as root. */
export async function enableAuth(grpc: GrpcClient): Promise<void> {
  await addUser(grpc, 'root', 'root')
  await grpc.call(AuthService.AuthEnable, {})
  grpc.token = await signIn(grpc, 'root')
}

/** @returns the token */
export async function signIn(grpc: GrpcClient, name: string, password = name): Promise<string> {
  return (await grpc.call(AuthService.Authenticate, { name, password })).token
}

/** Authenticates the harness as `root` on every member. */
export async function signInAtAll(members: readonly ClusterMember[]): Promise<void> {
  for (const member of members) member.grpc.token = await signIn(member.grpc, 'root')
}
