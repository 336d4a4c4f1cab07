import { ApiError, authpb, type etcdserverpb } from '@etcd-ts/api'
import { type Backend, KEY_BYTES_MAX } from '@etcd-ts/backend'
import { KeyRanges } from './key-ranges.ts'

/** The user without whom authentication cannot be on, and the role that may do everything. */
export const ROOT = 'root'

const ENABLED = Buffer.from('authEnabled')
const REVISION = Buffer.from('authRevision')
const NO_BYTES = new Uint8Array(0)

/** Who asks for something. */
export interface Requester {
  readonly user: string
  /** The revision at which the user was recognised. A request that is older than the last change of any right is refused. */
  readonly authRevision: number
}

/** What the roles of a user allow. */
interface UserPermissions {
  readonly isRoot: boolean
  readonly read: KeyRanges
  readonly write: KeyRanges
}

/**
 * Users, roles and the switch that turns authentication on, in the rows of etcd:
 *
 *     auth       authEnabled   01 or 00
 *                authRevision  8 bytes, big-endian
 *     authUsers  <name>        authpb.User
 *     authRoles  <name>        authpb.Role
 *
 * Changes come from the log and are the same on every member. Each raises the revision by one, except that turning
 * authentication on does not. The checks take a few comparisons: the rights of a user are put together once a revision.
 */
export class AuthStore {
  readonly #backend: Backend
  readonly #users = new Map<string, authpb.User>()
  readonly #roles = new Map<string, authpb.Role>()
  readonly #permissions = new Map<string, UserPermissions>()
  #isEnabled = false
  #revision = 0

  /** Reads the rows. Like etcd, writes the first revision, so that all members count from there. */
  constructor(backend: Backend) {
    this.#backend = backend
    this.reload()
    if (this.#revision === 0) this.#changed()
  }

  /** Reads the rows again, after a snapshot has replaced them. */
  reload(): void {
    this.#users.clear()
    this.#roles.clear()
    this.#permissions.clear()
    for (const [name, row] of this.#backend.range('authUsers'))
      this.#users.set(Buffer.from(name).toString(), authpb.User.decode(row))
    for (const [name, row] of this.#backend.range('authRoles'))
      this.#roles.set(Buffer.from(name).toString(), authpb.Role.decode(row))
    this.#isEnabled = this.#backend.get('auth', ENABLED)?.[0] === 1
    const revision = this.#backend.get('auth', REVISION)
    this.#revision = revision === undefined ? 0 : Number(Buffer.from(revision).readBigUInt64BE())
  }

  /** Whether requests are checked. */
  get isEnabled(): boolean {
    return this.#isEnabled
  }

  get revision(): number {
    return this.#revision
  }

  // ---- checks: they pass while authentication is off

  /**
   * Checks the right to read all of `[key, rangeEnd)`.
   *
   * @param rangeEnd as in a request: empty for the key alone
   * @throws ApiError `userEmpty` when nobody asks, `authOldRevision`, `permissionDenied`
   */
  checkRead(requester: Requester | undefined, key: Uint8Array, rangeEnd: Uint8Array = NO_BYTES): void {
    if (!this.#isEnabled) return
    const { isRoot, read } = this.#permissionsOfUser(requester)
    if (!isRoot && !read.covers(key, rangeEnd)) throw new ApiError('permissionDenied')
  }

  /** Checks the right to write all of `[key, rangeEnd)`, as `checkRead` does. */
  checkWrite(requester: Requester | undefined, key: Uint8Array, rangeEnd: Uint8Array = NO_BYTES): void {
    if (!this.#isEnabled) return
    const { isRoot, write } = this.#permissionsOfUser(requester)
    if (!isRoot && !write.covers(key, rangeEnd)) throw new ApiError('permissionDenied')
  }

  /**
   * Checks the right to administer the cluster. An older revision does not matter here.
   *
   * @throws ApiError `userEmpty` when nobody asks, `userNotFound`, `permissionDenied`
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
    const { READ, WRITE } = authpb.PermissionType
    const merged: UserPermissions = {
      isRoot: user.roles.includes(ROOT),
      read: new KeyRanges(permissions.filter(({ permType }) => permType !== WRITE)),
      write: new KeyRanges(permissions.filter(({ permType }) => permType !== READ)),
    }
    this.#permissions.set(name, merged)
    return merged
  }

  // ---- the switch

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

  /** Names of all users, sorted. */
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
   * @param password its hash; ignored for a user who has none
   * @throws ApiError `userEmpty`, `userAlreadyExist`, `requestTooLarge` for a name that no row can have
   */
  addUser(name: string, password: Uint8Array, { noPassword }: authpb.UserAddOptions): void {
    if (name === '') throw new ApiError('userEmpty')
    if (this.#users.has(name)) throw new ApiError('userAlreadyExist')
    checkNameLength(name)
    this.#storeUser({
      name: Buffer.from(name),
      password: noPassword ? NO_BYTES : password,
      roles: [],
      options: { noPassword },
    })
    this.#changed()
  }

  /** @throws ApiError `userNotFound`; `invalidAuthManagement` for user `root` while authentication is on */
  deleteUser(name: string): void {
    if (this.#isEnabled && name === ROOT) throw new ApiError('invalidAuthManagement')
    this.#user(name)
    this.#users.delete(name)
    this.#backend.delete('authUsers', Buffer.from(name))
    this.#changed()
  }

  /** Users who have no password stay without. @param password its hash @throws ApiError `userNotFound` */
  changePassword(name: string, password: Uint8Array): void {
    const user = this.#user(name)
    this.#storeUser({ ...user, password: user.options?.noPassword === true ? NO_BYTES : password })
    this.#changed()
  }

  /** The role `root` need not exist. @throws ApiError `userNotFound`, `roleNotFound` */
  grantRole(name: string, role: string): void {
    const user = this.#user(name)
    if (role !== ROOT) this.#role(role)
    if (user.roles.includes(role)) return
    this.#storeUser({ ...user, roles: [...user.roles, role].sort(compareNames) })
    this.#changed()
  }

  /**
   * @throws ApiError `userNotFound`, `roleNotGranted`; `invalidAuthManagement` for role `root` of user `root` while
   * authentication is on
   */
  revokeRole(name: string, role: string): void {
    if (this.#isEnabled && name === ROOT && role === ROOT) throw new ApiError('invalidAuthManagement')
    const user = this.#user(name)
    if (!user.roles.includes(role)) throw new ApiError('roleNotGranted')
    this.#storeUser(withoutRole(user, role))
    this.#changed()
  }

  // ---- roles

  /** Names of all roles, sorted. */
  roleNames(): string[] {
    return [...this.#roles.keys()].sort(compareNames)
  }

  /** In the order of their keys. @throws ApiError `roleNotFound` */
  permissionsOf(role: string): readonly authpb.Permission[] {
    return this.#role(role).keyPermission
  }

  /** @throws ApiError `roleEmpty`, `roleAlreadyExist`, `requestTooLarge` for a name that no row can have */
  addRole(name: string): void {
    if (name === '') throw new ApiError('roleEmpty')
    if (this.#roles.has(name)) throw new ApiError('roleAlreadyExist')
    checkNameLength(name)
    this.#storeRole({ name: Buffer.from(name), keyPermission: [] })
    this.#changed()
  }

  /** Takes the role from all users, too. @throws ApiError `roleNotFound`; `invalidAuthManagement` as `deleteUser` does */
  deleteRole(name: string): void {
    if (this.#isEnabled && name === ROOT) throw new ApiError('invalidAuthManagement')
    this.#role(name)
    this.#roles.delete(name)
    this.#backend.delete('authRoles', Buffer.from(name))
    for (const user of this.#users.values())
      if (user.roles.includes(name)) this.#storeUser(withoutRole(user, name))
    this.#changed()
  }

  /** @param permission see `checkPermission` @throws ApiError `roleNotFound` */
  grantPermission(name: string, permission: authpb.Permission): void {
    const role = this.#role(name)
    const keyPermission = [...role.keyPermission]
    // Etcd looks only at the first permission that begins with the key. Whoever replaced more would decide otherwise.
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

  /** @throws ApiError `roleNotFound`, `permissionNotGranted` unless the role has one with just this range */
  revokePermission({ role: name, key, rangeEnd }: etcdserverpb.AuthRoleRevokePermissionRequest): void {
    const role = this.#role(name)
    const keyPermission = role.keyPermission.filter(
      (permission) => !isSameRange(permission, { key, rangeEnd }),
    )
    if (keyPermission.length === role.keyPermission.length) throw new ApiError('permissionNotGranted')
    this.#storeRole({ ...role, keyPermission })
    this.#changed()
  }

  // ---- rows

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

  /** Keeps what the row holds, not parts of the log entry. */
  #storeUser(user: authpb.User): void {
    const row = authpb.User.encode(user)
    this.#users.set(Buffer.from(user.name).toString(), authpb.User.decode(row))
    this.#backend.put('authUsers', user.name, row)
  }

  #storeRole(role: authpb.Role): void {
    const row = authpb.Role.encode(role)
    this.#roles.set(Buffer.from(role.name).toString(), authpb.Role.decode(row))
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

function checkNameLength(name: string): void {
  if (Buffer.byteLength(name) > KEY_BYTES_MAX) throw new ApiError('requestTooLarge')
}

function withoutRole(user: authpb.User, role: string): authpb.User {
  return { ...user, roles: user.roles.filter((other) => other !== role) }
}

type Range = Pick<authpb.Permission, 'key' | 'rangeEnd'>

function isSameRange(a: Range, b: Range): boolean {
  return Buffer.compare(a.key, b.key) === 0 && Buffer.compare(a.rangeEnd, b.rangeEnd) === 0
}

/** Compares names by their bytes in UTF-8, which is the order of their rows. */
export function compareNames(a: string, b: string): number {
  return Buffer.compare(Buffer.from(a), Buffer.from(b))
}
