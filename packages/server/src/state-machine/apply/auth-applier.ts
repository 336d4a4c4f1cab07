import { ApiError, type etcdserverpb } from '@etcd-ts/api'
import { type AuthStore, type Passwords, type Requester, checkPermission } from '@etcd-ts/auth'
import type { Authentication, Tokens } from '../auth/tokens.ts'
import type { WatchReviews } from '../auth/watch-reviews.ts'
import type { Cluster } from '../../consensus/membership/cluster.ts'

export interface AuthApplierParts {
  readonly authStore: AuthStore
  readonly tokens: Tokens
  readonly watchReviews: Pick<WatchReviews, 'permissionsChanged'>
  readonly passwords: Pick<Passwords, 'hashNow'>
  readonly cluster: Pick<Cluster, 'rules'>
}

export class AuthApplier {
  readonly #parts: AuthApplierParts

  constructor(parts: AuthApplierParts) {
    this.#parts = parts
  }

  /** The proposing member has already verified the password. @throws ApiError `authNotEnabled`, `authFailed` */
  authenticate(
    { name, simpleToken }: etcdserverpb.InternalAuthenticateRequest,
    index: number,
  ): Authentication {
    const { authStore, tokens } = this.#parts
    if (!authStore.isEnabled) throw new ApiError('authNotEnabled')
    if (authStore.findUser(name) === undefined) throw new ApiError('authFailed')
    const authentication = { user: name, prefix: simpleToken, index, authRevision: authStore.revision }
    tokens.authenticated(authentication)
    return authentication
  }

  /** Requires the root role. @returns false if the request does not change the auth store */
  change(request: etcdserverpb.InternalRaftRequest, requester: Requester | undefined): boolean {
    const change = this.#changeOf(request)
    if (change === undefined) return false
    this.#parts.authStore.checkRoot(requester)
    change()
    this.#parts.watchReviews.permissionsChanged()
    return true
  }

  #changeOf(request: etcdserverpb.InternalRaftRequest): (() => void) | undefined {
    const { authStore, tokens } = this.#parts
    if (request.authEnable !== undefined) return () => authStore.enable()
    if (request.authDisable !== undefined)
      return () => {
        authStore.disable()
        tokens.clear()
      }
    return this.#userChangeOf(request) ?? this.#roleChangeOf(request)
  }

  #userChangeOf(request: etcdserverpb.InternalRaftRequest): (() => void) | undefined {
    const { authStore, tokens } = this.#parts
    const { authUserAdd, authUserDelete, authUserChangePassword, authUserGrantRole, authUserRevokeRole } =
      request
    if (authUserAdd !== undefined) {
      const { name, options = { noPassword: false } } = authUserAdd
      return () => authStore.addUser(name, options.noPassword ? NO_HASH : this.#hashIn(authUserAdd), options)
    }
    if (authUserDelete !== undefined)
      return () => {
        authStore.deleteUser(authUserDelete.name)
        tokens.userChanged(authUserDelete.name)
      }
    if (authUserChangePassword !== undefined)
      return () => {
        const { name } = authUserChangePassword
        const hasPassword = authStore.findUser(name)?.options?.noPassword !== true
        authStore.changePassword(name, hasPassword ? this.#hashIn(authUserChangePassword) : NO_HASH)
        tokens.userChanged(name)
      }
    if (authUserGrantRole !== undefined)
      return () => authStore.grantRole(authUserGrantRole.user, authUserGrantRole.role)
    if (authUserRevokeRole !== undefined)
      return () => authStore.revokeRole(authUserRevokeRole.name, authUserRevokeRole.role)
    return undefined
  }

  #roleChangeOf(request: etcdserverpb.InternalRaftRequest): (() => void) | undefined {
    const { authStore, cluster } = this.#parts
    const { authRoleAdd, authRoleDelete, authRoleGrantPermission, authRoleRevokePermission } = request
    if (authRoleAdd !== undefined) return () => authStore.addRole(authRoleAdd.name)
    if (authRoleDelete !== undefined) return () => authStore.deleteRole(authRoleDelete.role)
    if (authRoleGrantPermission !== undefined) {
      const { name, perm } = authRoleGrantPermission
      return () => {
        if (perm === undefined || cluster.rules.checksPermissionRanges) checkPermission(perm)
        authStore.grantPermission(name, perm)
      }
    }
    if (authRoleRevokePermission !== undefined)
      return () => authStore.revokePermission(authRoleRevokePermission)
    return undefined
  }

  /**
   * Normally the proposer hashes the password. etcd 3.4 proposes the plaintext, which each member hashes.
   *
   * @throws ApiError `passwordForNoPasswordUser`, as etcd does, if a client's own hash is not base64
   */
  #hashIn({ password, hashedPassword }: { password: string; hashedPassword: string }): Uint8Array {
    if (hashedPassword === '') return Buffer.from(this.#parts.passwords.hashNow(password))
    if (isBase64(hashedPassword)) return Buffer.from(hashedPassword, 'base64')
    if (!this.#parts.cluster.rules.hasHashedPasswords)
      return Buffer.from(this.#parts.passwords.hashNow(password))
    throw new ApiError('passwordForNoPasswordUser')
  }
}

const NO_HASH = new Uint8Array(0)

/** By Go's rules. Node's decoder accepts any text. */
function isBase64(text: string): boolean {
  const joined = text.replaceAll(/[\r\n]/g, '')
  return joined.length % 4 === 0 && /^[A-Za-z\d+/]*={0,2}$/.test(joined)
}

/** Whether the request only reads the auth store. etcd proposes such requests; they have no effect. */
export function isAuthRead(request: etcdserverpb.InternalRaftRequest): boolean {
  const { authStatus, authUserGet, authUserList, authRoleGet, authRoleList } = request
  return [authStatus, authUserGet, authUserList, authRoleGet, authRoleList].some((read) => read !== undefined)
}
