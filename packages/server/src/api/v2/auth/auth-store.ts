import type { etcdserverpb } from '@etcd-ts/api'
import { Passwords, ROOT } from '@etcd-ts/auth'
import { V2Code, V2Error, type V2Store, compareUtf8 } from '@etcd-ts/v2store'
import { V2_AUTH_ROOT } from '../../../state-machine/apply/v2-applier.ts'
import type { V2Parts } from '../v2-parts.ts'
import { V2AuthError } from './auth-error.ts'
import { parseFields } from './auth-json.ts'
import {
  GUEST,
  type Role,
  type RoleRequest,
  changePermissions,
  guestRole,
  parseRole,
  roleJson,
  rootRole,
} from './role.ts'
import { type User, type UserRequest, changeRoles, parseUser, storedUserJson, withRootRole } from './user.ts'

const ENABLED = `${V2_AUTH_ROOT}/enabled`
const USERS = `${V2_AUTH_ROOT}/users/`
const ROLES = `${V2_AUTH_ROOT}/roles/`
/** Limit on attempts of a read-modify-write that keeps losing to concurrent changes. */
const ATTEMPTS_MAX = 16

interface Stored<Content> {
  readonly content: Content
  readonly index: number
}

/**
 * The users and roles of the v2 API, stored in the v2 store at `/2/users/NAME`, `/2/roles/NAME` and `/2/enabled`.
 *
 * Reads are served from local state; writes go through Raft. The role `root` has every permission and is not stored.
 */
export class V2AuthStore {
  readonly passwords = new Passwords(undefined, () =>
    this.#parts.limitLog.exceeded('pending password checks'),
  )
  readonly #parts: V2Parts
  #hasDirectories = false

  constructor(parts: V2Parts) {
    this.#parts = parts
  }

  get isEnabled(): boolean {
    return this.#parts.cluster.v2.fileAt(ENABLED)?.value === 'true'
  }

  /** @throws V2AuthError if authentication is already enabled, or there is no root user */
  async enable(): Promise<void> {
    if (this.isEnabled) throw new V2AuthError(409, 'already enabled')
    if ((await this.#readUser(ROOT)) === undefined)
      throw new V2AuthError(409, 'No root user available, please create one')
    if ((await this.#readRole(GUEST)) === undefined) await this.createRole(guestRole)
    await this.#change(ENABLED, 'true')
  }

  /** @throws V2AuthError if authentication is already disabled */
  async disable(): Promise<void> {
    if (!this.isEnabled) throw new V2AuthError(409, 'already disabled')
    await this.#change(ENABLED, 'false')
  }

  // ---- users

  userNames(): string[] {
    return this.#namesIn(USERS)
  }

  user(name: string): User | undefined {
    return this.#fileAt(`${USERS}${name}`, (text) => parseUser(parseFields(text)))?.content
  }

  /** @throws V2AuthError if the user exists or the password is empty */
  async createUser({ name, password, roles: given }: UserRequest): Promise<User> {
    if (password === '') throw new V2AuthError(400, `Cannot create user ${name} with an empty password`)
    const passwordHash = await this.passwords.hash(password)
    const user: User = { name, passwordHash, roles: withRootRole(name, given.length === 0 ? null : given) }
    await this.#create(`${USERS}${name}`, storedUserJson(user), `User ${name} already exists.`)
    return user
  }

  async createOrUpdateUser(request: UserRequest): Promise<{ user: User; isNew: boolean }> {
    if ((await this.#readUser(request.name)) !== undefined)
      return { user: await this.updateUser(request), isNew: false }
    return { user: await this.createUser(request), isNew: true }
  }

  /** Changes a user's password and roles. @throws V2AuthError if the user does not exist or nothing would change */
  async updateUser(request: UserRequest): Promise<User> {
    const { name, password } = request
    let passwordHash: string | undefined
    return this.#retried(async () => {
      const before = await this.#readUser(name)
      if (before === undefined) throw new V2AuthError(404, `User ${name} does not exist.`)
      if (password !== '') passwordHash ??= await this.passwords.hash(password)
      const roles = changeRoles(before.content, request)
      const after: User = { name, passwordHash: passwordHash ?? before.content.passwordHash, roles }
      if (storedUserJson(after) === storedUserJson(before.content))
        throw new V2AuthError(400, 'User not updated. Use grant/revoke/password to update the user.')
      await this.#change(`${USERS}${name}`, storedUserJson(after), before.index)
      return after
    })
  }

  /** @throws V2AuthError if the user does not exist, or is root while authentication is enabled */
  async deleteUser(name: string): Promise<void> {
    if (this.isEnabled && name === ROOT)
      throw new V2AuthError(403, 'Cannot delete root user while auth is enabled.')
    await this.#delete(`${USERS}${name}`, `User ${name} does not exist`)
  }

  // ---- roles

  roleNames(): string[] {
    return [...this.#namesIn(ROLES), ROOT].sort(compareUtf8)
  }

  role(name: string): Role | undefined {
    if (name === ROOT) return rootRole
    return this.#fileAt(`${ROLES}${name}`, (text) => parseRole(parseFields(text)))?.content
  }

  /** @throws V2AuthError if the role exists */
  async createRole(role: Role): Promise<void> {
    rejectRoot(role.name)
    await this.#create(`${ROLES}${role.name}`, roleJson(role), `Role ${role.name} already exists.`)
  }

  /** Grants and revokes permissions. @throws V2AuthError if the role does not exist or nothing would change */
  updateRole({ name, grant, revoke }: RoleRequest): Promise<Role> {
    return this.#retried(async () => {
      rejectRoot(name)
      const before = await this.#readRole(name)
      if (before === undefined) throw new V2AuthError(404, `Role ${name} does not exist.`)
      const permissions = changePermissions(before.content.permissions, grant, revoke)
      const after: Role = { name, permissions }
      if (roleJson(after) === roleJson(before.content))
        throw new V2AuthError(400, 'Role not updated. Use grant/revoke to update the role.')
      await this.#change(`${ROLES}${name}`, roleJson(after), before.index)
      return after
    })
  }

  /** @throws V2AuthError if the role does not exist or is root */
  async deleteRole(name: string): Promise<void> {
    rejectRoot(name)
    await this.#delete(`${ROLES}${name}`, `Role ${name} doesn't exist.`)
  }

  // ---- files

  #namesIn(directory: string): string[] {
    return this.#parts.cluster.v2.namesIn(directory)
  }

  #fileAt<Content>(path: string, parse: (text: string) => Content): Stored<Content> | undefined {
    const file = this.#parts.cluster.v2.fileAt(path)
    return file === undefined ? undefined : { content: parse(file.value), index: file.modifiedIndex }
  }

  /** A linearizable read: it goes through the Raft log, so all earlier commits have been applied. */
  async #readUser(name: string): Promise<Stored<User> | undefined> {
    const path = `${USERS}${name}`
    await this.#catchUp(path)
    return this.#fileAt(path, (text) => parseUser(parseFields(text)))
  }

  async #readRole(name: string): Promise<Stored<Role> | undefined> {
    const path = `${ROLES}${name}`
    await this.#catchUp(path)
    return this.#fileAt(path, (text) => parseRole(parseFields(text)))
  }

  async #catchUp(path: string): Promise<void> {
    await this.#propose({ Method: 'QGET', Path: path }, { [V2Code.keyNotFound]: undefined })
  }

  async #create(path: string, value: string, exists: string): Promise<void> {
    await this.#createDirectories()
    const failures = { [V2Code.nodeExists]: new V2AuthError(409, exists) }
    await this.#propose({ Method: 'PUT', Path: path, Val: value, PrevExist: false }, failures)
  }

  /** @param index the write succeeds only if this is the file's last modification; undefined writes unconditionally */
  async #change(path: string, value: string, index?: number): Promise<void> {
    await this.#createDirectories()
    const PrevIndex = BigInt(index ?? 0)
    await this.#propose({ Method: 'PUT', Path: path, Val: value, PrevExist: true, PrevIndex }, {})
  }

  async #delete(path: string, missing: string): Promise<void> {
    await this.#createDirectories()
    const failures = { [V2Code.keyNotFound]: new V2AuthError(404, missing) }
    await this.#propose({ Method: 'DELETE', Path: path, PrevExist: true }, failures)
  }

  /** Creates the directories and the `enabled` file if they are missing. Idempotent. */
  async #createDirectories(): Promise<void> {
    if (this.#hasDirectories) return
    const mayExist = { [V2Code.nodeExists]: undefined }
    for (const Path of [V2_AUTH_ROOT, USERS, ROLES])
      await this.#propose({ Method: 'PUT', Path, Dir: true, PrevExist: false }, mayExist)
    await this.#propose({ Method: 'PUT', Path: ENABLED, Val: 'false', PrevExist: false }, mayExist)
    this.#hasDirectories = true
  }

  /** @param failures maps a store error code to the error to throw, or to undefined to ignore it */
  async #propose(
    request: Omit<etcdserverpb.RequestInit, 'ID'>,
    failures: Readonly<Record<number, Error | undefined>>,
  ): Promise<void> {
    try {
      await this.#parts.proposer.v2(request)
    } catch (error) {
      if (!(error instanceof V2Error && error.code in failures)) throw error
      const failure = failures[error.code]
      if (failure !== undefined) throw failure
    }
  }

  /** Runs a read-modify-write, and retries it if a concurrent change made its compare-and-swap fail. */
  async #retried<Result>(change: () => Promise<Result>): Promise<Result> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await change()
      } catch (error) {
        const isRace = error instanceof V2Error && error.code === V2Code.compareFailed
        if (!isRace || attempt === ATTEMPTS_MAX) throw error
      }
    }
  }
}

/** Without users, v2 authentication cannot be enabled. */
export function hasV2Users(store: V2Store): boolean {
  return store.hasEntries(USERS)
}

function rejectRoot(name: string): void {
  if (name === ROOT) throw new V2AuthError(403, `Cannot modify role ${name}: is root role.`)
}
