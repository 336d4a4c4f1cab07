import { ApiError, authpb, bytesOf, type etcdserverpb, isOpenEnd, textOf } from '@etcd-ts/api'
import { type Backend, LONG_KEY_BYTES_MAX } from '@etcd-ts/backend'
import { unpooled } from '@etcd-ts/platform/unpooled'
import { KeyRanges } from './key-ranges.ts'

/** Name of the user that must exist to enable authentication, and of the role that has every permission. */
export const ROOT = 'root'

const ENABLED = Buffer.from('authEnabled')
const REVISION = Buffer.from('authRevision')
const NO_BYTES = new Uint8Array(0)

export interface Requester {
  readonly user: string
  /** The auth revision at authentication. Key permission checks reject an outdated one. */
  readonly authRevision: number
}

/** The union of the permissions of a user's roles. */
interface UserPermissions {
  readonly isRoot: boolean
  readonly read: KeyRanges
  readonly write: KeyRanges
}

/**
 * Users, roles and the enabled flag, stored in etcd's buckets:
 *
 *     auth       authEnabled   01 or 00
 *                authRevision  8 bytes, big-endian
 *     authUsers  <name>        authpb.User
 *     authRoles  <name>        authpb.Role
 *
 * All mutations come from applied entries, so every member has the same state. Each increments the auth revision,
 * except `enable`. A user's merged permissions are cached until the revision changes, so a check costs only a few key
 * comparisons.
 */
export class AuthStore {
  readonly #backend: Backend
  readonly #users = new Map<string, authpb.User>()
  readonly #roles = new Map<string, authpb.Role>()
  readonly #permissions = new Map<string, UserPermissions>()
  #isEnabled = false
  #revision = 0

  /** Like etcd, initializes an empty store to revision 1, so that all members count from the same value. */
  constructor(backend: Backend) {
    this.#backend = backend
    this.reload()
    if (this.#revision === 0) this.#changed()
  }

  /** Reloads from the backend after a snapshot has replaced it. */
  reload(): void {
    this.#users.clear()
    this.#roles.clear()
    this.#permissions.clear()
    for (const [name, row] of this.#backend.range('authUsers'))
      this.#users.set(textOf(name), authpb.User.decode(row))
    for (const [name, row] of this.#backend.range('authRoles'))
      this.#roles.set(textOf(name), authpb.Role.decode(row))
    this.#isEnabled = this.#backend.get('auth', ENABLED)?.[0] === 1
    const revision = this.#backend.get('auth', REVISION)
    this.#revision = revision === undefined ? 0 : Number(Buffer.from(revision).readBigUInt64BE())
  }

  get isEnabled(): boolean {
    return this.#isEnabled
  }

  /** Whether a member that is ahead may have authentication enabled, which needs the user root. */
  get mayBeEnabled(): boolean {
    return this.#users.has(ROOT)
  }

  get revision(): number {
    return this.#revision
  }

  // ---- permission checks; all pass while authentication is disabled

  /**
   * Requires read permission on all of `[key, rangeEnd)`.
   *
   * @param rangeEnd as in a request: empty means the single key
   * @throws ApiError `userEmpty` if there is no requester, `authOldRevision`, `permissionDenied`
   */
  checkRead(requester: Requester | undefined, key: Uint8Array, rangeEnd: Uint8Array = NO_BYTES): void {
    if (!this.mayRead(requester, key, rangeEnd)) throw new ApiError('permissionDenied')
  }

  /** Like `checkRead`, but throws only if the requester is not valid. An exception takes far longer than the check. */
  mayRead(requester: Requester | undefined, key: Uint8Array, rangeEnd: Uint8Array): boolean {
    if (!this.#isEnabled) return true
    const { isRoot, read } = this.#permissionsOfUser(requester)
    return isRoot || read.covers(key, rangeEnd)
  }

  /**
   * Returns the parts of `[key, rangeEnd)` that the requester may read, in ascending order.
   *
   * @param rangeEnd not empty; a single zero byte means no upper bound, here and in the result
   * @throws the errors of `checkRead`, but `permissionDenied` only for an unknown user
   */
  readableParts(
    requester: Requester | undefined,
    key: Uint8Array,
    rangeEnd: Uint8Array,
  ): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array }[] {
    if (!this.#isEnabled) return [{ key, rangeEnd }]
    const { isRoot, read } = this.#permissionsOfUser(requester)
    if (isRoot) return [{ key, rangeEnd }]
    return read
      .within(key, isOpenEnd(rangeEnd) ? undefined : rangeEnd)
      .map(({ from, to }) => ({ key: from, rangeEnd: to ?? rangeEnd }))
  }

  /** Requires write permission on all of `[key, rangeEnd)`. Throws the same errors as `checkRead`. */
  checkWrite(requester: Requester | undefined, key: Uint8Array, rangeEnd: Uint8Array = NO_BYTES): void {
    if (!this.#isEnabled) return
    const { isRoot, write } = this.#permissionsOfUser(requester)
    if (!isRoot && !write.covers(key, rangeEnd)) throw new ApiError('permissionDenied')
  }

  /**
   * Requires the root role. Unlike the key checks, accepts an old auth revision.
   *
   * @throws ApiError `userEmpty` if there is no requester, `userNotFound`, `permissionDenied`
   */
  checkRoot(requester: Requester | undefined): void {
    if (!this.#isEnabled) return
    if (requester === undefined) throw new ApiError('userEmpty')
    if (!this.#user(requester.user).roles.includes(ROOT)) throw new ApiError('permissionDenied')
  }

  #permissionsOfUser(requester: Requester | undefined): UserPermissions {
    if (requester === undefined) throw new ApiError('userEmpty')
    const { user: name, authRevision } = requester
    if (authRevision < this.#revision) throw new ApiError('authOldRevision')
    const known = this.#permissions.get(name)
    if (known !== undefined) return known
    const user = this.#users.get(name)
    if (user === undefined) throw new ApiError('permissionDenied')
    const permissions = user.roles.flatMap((role) => this.#roles.get(role)?.keyPermission ?? [])
    const { READ, WRITE, READWRITE } = authpb.PermissionType
    const merged: UserPermissions = {
      isRoot: user.roles.includes(ROOT),
      read: new KeyRanges(permissions.filter(({ permType }) => permType === READ || permType === READWRITE)),
      write: new KeyRanges(
        permissions.filter(({ permType }) => permType === WRITE || permType === READWRITE),
      ),
    }
    this.#permissions.set(name, merged)
    return merged
  }

  // ---- enabling and disabling

  /** @throws ApiError `rootUserNotExist`, `rootRoleNotExist` */
  enable(): void {
    if (this.#isEnabled) return
    const root = this.#users.get(ROOT)
    if (root === undefined) throw new ApiError('rootUserNotExist')
    if (!root.roles.includes(ROOT)) throw new ApiError('rootRoleNotExist')
    this.#backend.put('auth', ENABLED, Uint8Array.of(1))
    this.#isEnabled = true
  }

  disable(): void {
    if (!this.#isEnabled) return
    this.#backend.put('auth', ENABLED, Uint8Array.of(0))
    this.#isEnabled = false
    this.#changed()
  }

  // ---- users

  userNames(): string[] {
    return [...this.#users.keys()].sort(compareNames)
  }

  findUser(name: string): authpb.User | undefined {
    return this.#users.get(name)
  }

  /** Names of a user's roles, sorted. @throws ApiError `userNotFound` */
  rolesOf(name: string): readonly string[] {
    return this.#user(name).roles
  }

  /**
   * @param password the password hash; ignored with `noPassword`
   * @throws ApiError `userEmpty`, `userAlreadyExist`, `requestTooLarge` if the name exceeds the backend's key size
   *   limit
   */
  addUser(name: string, password: Uint8Array, { noPassword }: authpb.UserAddOptions): void {
    if (name === '') throw new ApiError('userEmpty')
    if (this.#users.has(name)) throw new ApiError('userAlreadyExist')
    checkNameLength(name)
    this.#storeUser({
      name: bytesOf(name),
      password: noPassword ? NO_BYTES : password,
      roles: [],
      options: { noPassword },
    })
    this.#changed()
  }

  /** @throws ApiError `userNotFound`; `invalidAuthManagement` for the root user while authentication is enabled */
  deleteUser(name: string): void {
    if (this.#isEnabled && name === ROOT) throw new ApiError('invalidAuthManagement')
    this.#user(name)
    this.#users.delete(name)
    this.#backend.delete('authUsers', bytesOf(name))
    this.#changed()
  }

  /** A user created with `noPassword` ignores the `password` hash. @throws ApiError `userNotFound` */
  changePassword(name: string, password: Uint8Array): void {
    const user = this.#user(name)
    this.#storeUser({ ...user, password: user.options?.noPassword === true ? NO_BYTES : password })
    this.#changed()
  }

  /** The root role can be granted without having been created. @throws ApiError `userNotFound`, `roleNotFound` */
  grantRole(name: string, role: string): void {
    const user = this.#user(name)
    if (role !== ROOT) this.#role(role)
    if (user.roles.includes(role)) return
    this.#storeUser({ ...user, roles: [...user.roles, role].sort(compareNames) })
    this.#changed()
  }

  /**
   * @throws ApiError `userNotFound`, `roleNotGranted`; `invalidAuthManagement` for the root user's root role while
   *   authentication is enabled
   */
  revokeRole(name: string, role: string): void {
    if (this.#isEnabled && name === ROOT && role === ROOT) throw new ApiError('invalidAuthManagement')
    const user = this.#user(name)
    if (!user.roles.includes(role)) throw new ApiError('roleNotGranted')
    this.#storeUser(withoutRole(user, role))
    this.#changed()
  }

  // ---- roles

  roleNames(): string[] {
    return [...this.#roles.keys()].sort(compareNames)
  }

  findRole(name: string): authpb.Role | undefined {
    return this.#roles.get(name)
  }

  /** A role's permissions, sorted by key. @throws ApiError `roleNotFound` */
  permissionsOf(role: string): readonly authpb.Permission[] {
    return this.#role(role).keyPermission
  }

  /** @throws ApiError `roleEmpty`, `roleAlreadyExist`, `requestTooLarge` if the name is too long for a key */
  addRole(name: string): void {
    if (name === '') throw new ApiError('roleEmpty')
    if (this.#roles.has(name)) throw new ApiError('roleAlreadyExist')
    checkNameLength(name)
    this.#storeRole({ name: bytesOf(name), keyPermission: [] })
    this.#changed()
  }

  /**
   * Also revokes the role from every user.
   *
   * @throws ApiError `roleNotFound`; `invalidAuthManagement` for the root role while authentication is enabled
   */
  deleteRole(name: string): void {
    if (this.#isEnabled && name === ROOT) throw new ApiError('invalidAuthManagement')
    this.#role(name)
    this.#roles.delete(name)
    this.#backend.delete('authRoles', bytesOf(name))
    for (const user of this.#users.values())
      if (user.roles.includes(name)) this.#storeUser(withoutRole(user, name))
    this.#changed()
  }

  /** @param permission must have passed `checkPermission` @throws ApiError `roleNotFound` */
  grantPermission(name: string, permission: authpb.Permission): void {
    const role = this.#role(name)
    const keyPermission = [...role.keyPermission]
    // etcd considers only the first permission with this start key. Replacing any other would make replicas diverge.
    // So would another sort than this stable one, with which stored logs were applied.
    const place = keyPermission.findIndex(({ key }) => Buffer.compare(key, permission.key) >= 0)
    const found = keyPermission[place]
    if (found !== undefined && isSameRange(found, permission)) {
      keyPermission[place] = permission
    } else {
      keyPermission.push(permission)
      keyPermission.sort((a, b) => Buffer.compare(a.key, b.key))
    }
    this.#storeRole({ ...role, keyPermission })
    this.#changed()
  }

  /**
   * @throws ApiError `roleNotFound`; `permissionNotGranted` unless the role has a permission with exactly this range
   */
  revokePermission({ role: name, key, rangeEnd }: etcdserverpb.AuthRoleRevokePermissionRequest): void {
    const role = this.#role(name)
    const keyPermission = role.keyPermission.filter(
      (permission) => !isSameRange(permission, { key, rangeEnd }),
    )
    if (keyPermission.length === role.keyPermission.length) throw new ApiError('permissionNotGranted')
    this.#storeRole({ ...role, keyPermission })
    this.#changed()
  }

  // ---- storage

  #user(name: string): authpb.User {
    const user = this.#users.get(name)
    if (user === undefined) throw new ApiError('userNotFound')
    return user
  }

  #role(name: string): authpb.Role {
    const role = this.#roles.get(name)
    if (role === undefined) throw new ApiError('roleNotFound')
    return role
  }

  /** Caches a copy decoded from the row, so that the cache does not retain the log entry's buffer. */
  #storeUser(user: authpb.User): void {
    const row = unpooled(authpb.User.encode(user))
    this.#users.set(textOf(user.name), authpb.User.decode(row))
    this.#backend.put('authUsers', user.name, row)
  }

  #storeRole(role: authpb.Role): void {
    const row = unpooled(authpb.Role.encode(role))
    this.#roles.set(textOf(role.name), authpb.Role.decode(row))
    this.#backend.put('authRoles', role.name, row)
  }

  #changed(): void {
    this.#revision++
    this.#permissions.clear()
    const row = Buffer.alloc(8)
    row.writeBigUInt64BE(BigInt(this.#revision))
    this.#backend.put('auth', REVISION, row)
  }
}

/** No member of etcd can store a longer name either, and no snapshot could hold it. */
function checkNameLength(name: string): void {
  if (bytesOf(name).length > LONG_KEY_BYTES_MAX) throw new ApiError('requestTooLarge')
}

function withoutRole(user: authpb.User, role: string): authpb.User {
  return { ...user, roles: user.roles.filter((other) => other !== role) }
}

type Range = Pick<authpb.Permission, 'key' | 'rangeEnd'>

function isSameRange(a: Range, b: Range): boolean {
  return Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.rangeEnd, b.rangeEnd) === 0
}

/** Orders names by their UTF-8 bytes, as the backend does. */
function compareNames(a: string, b: string): number {
  return Buffer.compare(bytesOf(a), bytesOf(b))
}
