import { refusal } from './kv-model.ts'
import { type KvError, inRange } from './kv-types.ts'
import { type AuthCall, type KeySpan, PermissionType } from './service-types.ts'

/** The caller: a user name ('' if anonymous), and the auth revision at which a member authenticated the user. */
export interface Requester {
  readonly user: string
  readonly authRevision: number
}

interface Permission extends KeySpan {
  readonly role: string
  readonly type: number
}

const InvalidArgument = 3
const PermissionDenied = 7
const FailedPrecondition = 9

const userEmpty = refusal(InvalidArgument, 'user name is empty')
const oldRevision = refusal(InvalidArgument, 'revision of auth store is old')
const denied = refusal(PermissionDenied, 'permission denied')
const userExists = refusal(FailedPrecondition, 'user name already exists')
const roleExists = refusal(FailedPrecondition, 'role name already exists')
const roleNotGranted = refusal(FailedPrecondition, 'role is not granted to the user')
const permissionNotGranted = refusal(FailedPrecondition, 'permission is not granted to the role')

/**
 * A model of users, roles and permissions. Requests may only name existing users and roles, and no two permissions of
 * a role may start at the same key.
 */
export class AuthModel {
  isEnabled = false
  revision = 1
  #rolesOf = new Map<string, readonly string[]>()
  #roles: readonly string[] = []
  #permissions: readonly Permission[] = []

  clone(): AuthModel {
    const clone = new AuthModel()
    clone.isEnabled = this.isEnabled
    clone.revision = this.revision
    clone.#rolesOf = new Map(this.#rolesOf)
    clone.#roles = this.#roles
    clone.#permissions = this.#permissions
    return clone
  }

  /** Applies a change, or returns the error that rejects it. */
  change(call: AuthCall, { user }: Requester): KvError | undefined {
    if (this.isEnabled && user === '') return userEmpty
    if (this.isEnabled && !this.isRoot(user)) return denied
    switch (call.kind) {
      case 'authEnable':
        this.isEnabled = true
        return undefined
      case 'authDisable':
        if (!this.isEnabled) return undefined
        this.isEnabled = false
        break
      case 'userAdd':
        if (this.#rolesOf.has(call.name)) return userExists
        this.#rolesOf.set(call.name, [])
        break
      case 'roleAdd':
        if (this.#roles.includes(call.name)) return roleExists
        this.#roles = [...this.#roles, call.name]
        break
      case 'userGrantRole':
      case 'userRevokeRole': {
        const roles = this.#rolesOf.get(call.user) ?? []
        const others = roles.filter((role) => role !== call.role)
        const isGrant = call.kind === 'userGrantRole'
        if (isGrant === roles.includes(call.role)) return isGrant ? undefined : roleNotGranted
        this.#rolesOf.set(call.user, isGrant ? [...others, call.role] : others)
        break
      }
      case 'roleGrantPermission':
      case 'roleRevokePermission': {
        const others = this.#permissions.filter(({ role, key }) => role !== call.role || key !== call.key)
        if (call.kind === 'roleGrantPermission') others.push(call)
        else if (others.length === this.#permissions.length) return permissionNotGranted
        this.#permissions = others
      }
    }
    this.revision++
    return undefined
  }

  /** Returns the error if the requester lacks `access` to any key of `span`. */
  check(access: 'read' | 'write', span: KeySpan, { user, authRevision }: Requester): KvError | undefined {
    if (!this.isEnabled) return undefined
    if (user === '') return userEmpty
    if (authRevision < this.revision) return oldRevision
    if (this.isRoot(user)) return undefined
    const granted = this.#permissions.filter(
      ({ role, type }) =>
        this.#rolesOf.get(user)?.includes(role) === true &&
        (type === PermissionType.readWrite || type === PermissionType[access]),
    )
    // An uncovered range can only start at the start of the span or at the end of a permission.
    const ends = granted.flatMap(({ key, rangeEnd }) => (rangeEnd === '\0' ? [] : rangeEnd || `${key}\0`))
    const starts = [span.key, ...ends.filter((end) => inRange(end, span.key, span.rangeEnd))]
    const isCovered = (start: string): boolean =>
      granted.some(({ key, rangeEnd }) => inRange(start, key, rangeEnd))
    return starts.every(isCovered) ? undefined : denied
  }

  isRoot(user: string): boolean {
    return this.#rolesOf.get(user)?.includes('root') === true
  }
}
