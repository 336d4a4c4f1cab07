import { etcdserverpb } from '@etcd-ts/api'
import type { CallOptions, Caller } from '../caller.ts'

const { AuthService } = etcdserverpb

/** The Auth service. Reads are retried; writes only if no member has processed them. */
export class AuthClient {
  readonly #caller: Caller

  constructor(caller: Caller) {
    this.#caller = caller
  }

  /**
   * Exchanges a user name and password for an auth token.
   *
   * @throws ApiError `authFailed` or `authNotEnabled`
   */
  authenticate(
    request: etcdserverpb.AuthenticateRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthenticateResponse> {
    return this.#caller.call(AuthService.Authenticate, request, 'movable', options)
  }

  /** Enables authentication. Requires a user `root` with the role `root`. */
  authEnable(options?: CallOptions): Promise<etcdserverpb.AuthEnableResponse> {
    return this.#caller.call(AuthService.AuthEnable, {}, 'once', options)
  }

  /** Disables authentication. */
  authDisable(options?: CallOptions): Promise<etcdserverpb.AuthDisableResponse> {
    return this.#caller.call(AuthService.AuthDisable, {}, 'once', options)
  }

  /** Reports whether authentication is enabled. Requires etcd 3.5 or later. */
  authStatus(options?: CallOptions): Promise<etcdserverpb.AuthStatusResponse> {
    return this.#caller.call(AuthService.AuthStatus, {}, 'repeatable', options)
  }

  /** Adds a user. */
  userAdd(
    request: etcdserverpb.AuthUserAddRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthUserAddResponse> {
    return this.#caller.call(AuthService.UserAdd, request, 'once', options)
  }

  /** Returns a user's roles. */
  userGet(
    request: etcdserverpb.AuthUserGetRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthUserGetResponse> {
    return this.#caller.call(AuthService.UserGet, request, 'repeatable', options)
  }

  /** Lists the names of all users. */
  userList(options?: CallOptions): Promise<etcdserverpb.AuthUserListResponse> {
    return this.#caller.call(AuthService.UserList, {}, 'repeatable', options)
  }

  /** Deletes a user. */
  userDelete(
    request: etcdserverpb.AuthUserDeleteRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthUserDeleteResponse> {
    return this.#caller.call(AuthService.UserDelete, request, 'once', options)
  }

  /** Changes the password of a user. */
  userChangePassword(
    request: etcdserverpb.AuthUserChangePasswordRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthUserChangePasswordResponse> {
    return this.#caller.call(AuthService.UserChangePassword, request, 'once', options)
  }

  /** Grants a role to a user. */
  userGrantRole(
    request: etcdserverpb.AuthUserGrantRoleRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthUserGrantRoleResponse> {
    return this.#caller.call(AuthService.UserGrantRole, request, 'once', options)
  }

  /** Revokes a role from a user. */
  userRevokeRole(
    request: etcdserverpb.AuthUserRevokeRoleRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthUserRevokeRoleResponse> {
    return this.#caller.call(AuthService.UserRevokeRole, request, 'once', options)
  }

  /** Adds a role. */
  roleAdd(
    request: etcdserverpb.AuthRoleAddRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthRoleAddResponse> {
    return this.#caller.call(AuthService.RoleAdd, request, 'once', options)
  }

  /** Returns a role's permissions. */
  roleGet(
    request: etcdserverpb.AuthRoleGetRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthRoleGetResponse> {
    return this.#caller.call(AuthService.RoleGet, request, 'repeatable', options)
  }

  /** Lists the names of all roles. */
  roleList(options?: CallOptions): Promise<etcdserverpb.AuthRoleListResponse> {
    return this.#caller.call(AuthService.RoleList, {}, 'repeatable', options)
  }

  /** Deletes a role. */
  roleDelete(
    request: etcdserverpb.AuthRoleDeleteRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthRoleDeleteResponse> {
    return this.#caller.call(AuthService.RoleDelete, request, 'once', options)
  }

  /** Grants a role read or write permission on a key or range. */
  roleGrantPermission(
    request: etcdserverpb.AuthRoleGrantPermissionRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthRoleGrantPermissionResponse> {
    return this.#caller.call(AuthService.RoleGrantPermission, request, 'once', options)
  }

  /** Revokes a permission from a role. */
  roleRevokePermission(
    request: etcdserverpb.AuthRoleRevokePermissionRequestInit,
    options?: CallOptions,
  ): Promise<etcdserverpb.AuthRoleRevokePermissionResponse> {
    return this.#caller.call(AuthService.RoleRevokePermission, request, 'once', options)
  }
}
