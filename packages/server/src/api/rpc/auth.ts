import { ApiError, authpb, bytesOf, etcdserverpb } from '@etcd-ts/api'
import { type AuthStore, PASSWORD_BYTES_MAX, type Passwords, ROOT, checkPermission } from '@etcd-ts/auth'
import { LONG_KEY_BYTES_MAX } from '@etcd-ts/backend'
import { type CallContext, Code, GrpcError, type Method, type UnaryCall } from '@etcd-ts/grpc'
import type { Grants } from '../../state-machine/auth/grants.ts'
import { type Requesters, addressOf } from '../../state-machine/auth/requesters.ts'
import type { Authentication, Tokens } from '../../state-machine/auth/tokens.ts'
import type { LimitLog } from '../../common/log/index.ts'
import type { ServerConfig } from '../../common/config/index.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'
import type { Applied, ProposedRequest, Proposer } from '../../consensus/raft/proposer.ts'
import type { RaftLoop } from '../../consensus/raft/raft-loop.ts'
import { type HeaderSource, fullHeader } from './header.ts'
import { unaryAsync } from './respond.ts'

export interface AuthParts extends HeaderSource {
  readonly config: Pick<ServerConfig, 'requireAuth'>
  readonly authStore: AuthStore
  readonly grants: Pick<Grants, 'revocationFor'>
  readonly passwords: Passwords
  readonly tokens: Tokens
  readonly requesters: Requesters
  readonly cluster: Pick<Cluster, 'id' | 'rules'>
  readonly loop: Pick<RaftLoop, 'term' | 'catchUp'>
  readonly proposer: Pick<Proposer, 'proposeAndWait'>
  readonly limitLog: LimitLog
}

interface HeaderResponse {
  readonly header: etcdserverpb.ResponseHeader
}

/** What the root role may do without any grant. */
const FULL_ACCESS: authpb.Permission = {
  permType: authpb.PermissionType.READWRITE,
  key: new Uint8Array(),
  rangeEnd: Uint8Array.of(0),
}

export function authService(parts: AuthParts): [path: string, method: Method][] {
  const { authStore, requesters, proposer, loop } = parts
  const service = etcdserverpb.AuthService

  /** Proposes a change. The caller's permission is checked when the entry is applied. */
  const change = async (
    call: CallContext,
    request: ProposedRequest,
    preceding?: ProposedRequest,
  ): Promise<HeaderResponse> => {
    const { revision } = await proposer.proposeAndWait(request, requesters.of(call), preceding)
    return { header: fullHeader(parts, revision) }
  }
  /**
   * Waits for a read index, and then requires the root role.
   *
   * @param isOwn whether the request concerns the given user, who may then make it without that role
   */
  const checked = async (
    call: CallContext,
    isOwn: (user: string) => boolean = () => false,
  ): Promise<HeaderResponse> => {
    await loop.catchUp()
    const requester = requesters.of(call)
    if (requester === undefined || !isOwn(requester.user)) authStore.checkRoot(requester)
    return { header: fullHeader(parts) }
  }

  return [
    unaryAsync(service.AuthEnable, (authEnable, call) => change(call, { authEnable })),
    unaryAsync(service.AuthDisable, async (authDisable, call) => {
      if (!parts.config.requireAuth) return change(call, { authDisable })
      await checked(call)
      throw new GrpcError(Code.FailedPrecondition, 'auth: this member runs with --require-auth')
    }),
    unaryAsync(service.AuthStatus, async () => {
      await loop.catchUp()
      const { isEnabled: enabled, revision: authRevision } = authStore
      return { header: fullHeader(parts), enabled, authRevision }
    }),
    unaryAsync(service.Authenticate, async ({ name, password }, call) => {
      const { result: token, revision } = await authenticateUser(parts, name, password, call)
      return { header: fullHeader(parts, revision), token }
    }),

    unaryAsync(service.UserAdd, async ({ name, password, options }, call) => {
      await checked(call)
      if (isTooLong(name)) throw parts.limitLog.exceeded('user or role name', LONG_KEY_BYTES_MAX)
      const hashed = options?.noPassword === true ? {} : await hashFor(parts, password)
      return change(call, { authUserAdd: { name, options, ...hashed } })
    }),
    unaryAsync(service.UserChangePassword, async ({ name, password, hashedPassword }, call) => {
      await checked(call)
      const isHashed = password === '' && hashedPassword !== ''
      const hashed = isHashed ? givenHash(parts, hashedPassword) : await hashFor(parts, password)
      return change(call, { authUserChangePassword: { name, ...hashed } })
    }),
    unaryAsync(service.UserDelete, (authUserDelete, call) => change(call, { authUserDelete })),
    unaryAsync(service.UserGrantRole, (authUserGrantRole, call) => change(call, { authUserGrantRole })),
    unaryAsync(service.UserRevokeRole, (authUserRevokeRole, call) => change(call, { authUserRevokeRole })),
    unaryAsync(service.UserGet, async ({ name }, call) => {
      const response = await checked(call, (user) => user === name)
      return { ...response, roles: authStore.rolesOf(name) }
    }),
    unaryAsync(service.UserList, async (_, call) => {
      const response = await checked(call)
      return { ...response, users: authStore.userNames() }
    }),

    unaryAsync(service.RoleAdd, async (authRoleAdd, call) => {
      if (!isTooLong(authRoleAdd.name)) return change(call, { authRoleAdd })
      await checked(call)
      throw parts.limitLog.exceeded('user or role name', LONG_KEY_BYTES_MAX)
    }),
    unaryAsync(service.RoleDelete, (authRoleDelete, call) => change(call, { authRoleDelete })),
    unaryAsync(service.RoleGrantPermission, (authRoleGrantPermission, call) => {
      checkPermission(authRoleGrantPermission.perm)
      return change(call, { authRoleGrantPermission }, parts.grants.revocationFor(authRoleGrantPermission))
    }),
    unaryAsync(service.RoleRevokePermission, (authRoleRevokePermission, call) =>
      change(call, { authRoleRevokePermission }),
    ),
    unaryAsync(service.RoleGet, async ({ role }, call) => {
      const response = await checked(call, (user) => authStore.findUser(user)?.roles.includes(role) === true)
      const granted = authStore.permissionsOf(role)
      return { ...response, perm: role === ROOT ? [FULL_ACCESS, ...granted] : granted }
    }),
    unaryAsync(service.RoleList, async (_, call) => {
      const response = await checked(call)
      return { ...response, roles: authStore.roleNames() }
    }),
  ]
}

/**
 * Verifies a password, and replicates the new token to all members.
 *
 * @returns the token
 * @throws ApiError `authNotEnabled`, `authFailed`, `passwordForNoPasswordUser`, `tooManyRequests`
 */
async function authenticateUser(
  parts: AuthParts,
  name: string,
  password: string,
  call: UnaryCall,
): Promise<Applied<string>> {
  const { authStore, passwords, tokens, proposer, loop } = parts
  const client = { address: addressOf(call) ?? '', isWaiting: () => !call.ended }
  await loop.catchUp()
  for (;;) {
    if (!authStore.isEnabled) throw new ApiError('authNotEnabled')
    const hash = hashOf(authStore, name)
    // An empty password never authenticates, even if it matches the stored hash.
    const isValid = (await passwords.check(password, hash, client)) && password !== ''
    if (!isValid) throw new ApiError('authFailed')
    const authenticate = { name, simpleToken: tokens.newPrefix() }
    const { result, revision } = await proposer.proposeAndWait<Authentication>({ authenticate })
    // If the password changed during the check, discard the token and check again.
    if (hashOf(authStore, name) === hash) return { result: await tokens.issue(result), revision }
  }
}

/** Such a name is not proposed, because a member that runs etcd could not store it as a key of bbolt. */
function isTooLong(name: string): boolean {
  return bytesOf(name).length > LONG_KEY_BYTES_MAX
}

function hashOf(authStore: AuthStore, name: string): string | undefined {
  const user = authStore.findUser(name)
  if (user?.options?.noPassword === true) throw new ApiError('passwordForNoPasswordUser')
  return user && Buffer.from(user.password).toString()
}

/** Returns the fields of a log entry that set a password. etcd 3.4 members understand only the plaintext field. */
export async function hashFor(
  { passwords, cluster }: AuthParts,
  password: string,
): Promise<{ password: string; hashedPassword: string }> {
  if (bytesOf(password).length > PASSWORD_BYTES_MAX)
    throw new GrpcError(Code.Unknown, `bcrypt: password length exceeds ${PASSWORD_BYTES_MAX} bytes`)
  const hash = await passwords.hash(password)
  return {
    password: cluster.rules.hasHashedPasswords ? '' : password,
    hashedPassword: Buffer.from(hash).toString('base64'),
  }
}

/** Like `hashFor`, for a client's hash. Only canonical base64 is accepted, so that all members decode it alike. */
function givenHash({ cluster }: AuthParts, hashedPassword: string): { hashedPassword: string } {
  if (!cluster.rules.hasHashedPasswords)
    throw new GrpcError(
      Code.Unknown,
      'auth: hashedPassword needs the cluster version 3.5 or later; send the password instead',
    )
  const joined = hashedPassword.replaceAll(/[\r\n]/g, '')
  if (Buffer.from(joined, 'base64').toString('base64') !== joined)
    throw new GrpcError(Code.Unknown, 'auth: hashedPassword must be a bcrypt hash encoded in base64')
  return { hashedPassword }
}
