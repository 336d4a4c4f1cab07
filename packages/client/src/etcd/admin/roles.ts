import { authpb, isOpenEnd, textOf } from '@etcd-ts/api'
import { checkArgument, checkLimits, settingsShape } from '../../options/shape.ts'
import type { Calls, Limits } from '../calls.ts'
import { bytes } from '../codecs.ts'
import type { Key, Keys } from '../keys.ts'
import { rootKeyspace } from '../keyspace.ts'
import { withToJson } from '../to-json.ts'

const { PermissionType } = authpb

/** A permission on a key or range. */
export interface Permission {
  /** The full key or range, such as `prefix('/app/')`. */
  readonly keys: Key | Keys
  /** The operations that are allowed on them. */
  readonly access: 'read' | 'write' | 'readwrite'
}

const types = {
  read: PermissionType.READ,
  write: PermissionType.WRITE,
  readwrite: PermissionType.READWRITE,
} as const
const accesses = ['read', 'write', 'readwrite'] as const
const PERMISSION = settingsShape<Permission>({ keys: 'any', access: accesses }, 'a permission', [
  'prefix',
  'isPrefix',
  'rangeEnd',
  'range_end',
  'end',
  'to',
  'fromKey',
])
const whole = rootKeyspace(bytes)

/** Roles and their permissions. */
export class Roles {
  readonly #calls: Calls

  constructor(calls: Calls) {
    this.#calls = calls
  }

  /** Lists the names of all roles. */
  async list(limits?: Limits): Promise<string[]> {
    checkLimits('roles.list', limits)
    const { auth } = this.#calls.core
    return (await this.#calls.repeatable(limits, (options) => auth.roleList(options))).roles
  }

  /**
   * Adds a role without permissions.
   *
   * @throws EtcdError `roleAlreadyExist`
   */
  async add(name: string, limits?: Limits): Promise<void> {
    checkLimits('roles.add', limits)
    await this.#calls.once(limits, (options) => this.#calls.core.auth.roleAdd({ name }, options))
  }

  /**
   * Deletes a role and revokes it from all users.
   *
   * @throws EtcdError `roleNotFound`
   */
  async remove(name: string, limits?: Limits): Promise<void> {
    checkLimits('roles.remove', limits)
    await this.#calls.once(limits, (options) => this.#calls.core.auth.roleDelete({ role: name }, options))
  }

  /**
   * Lists a role's permissions.
   *
   * @throws EtcdError `roleNotFound`
   */
  async permissions(name: string, limits?: Limits): Promise<Permission[]> {
    checkLimits('roles.permissions', limits)
    const { auth } = this.#calls.core
    const { perm } = await this.#calls.repeatable(limits, (options) => auth.roleGet({ role: name }, options))
    return perm.map((permission) => ({ keys: keysOf(permission), access: accesses[permission.permType] }))
  }

  /**
   * Grants a permission to a role.
   *
   * ```ts
   * await etcd.roles.grant('app', { keys: prefix('/app/'), access: 'readwrite' })
   * ```
   */
  async grant(name: string, permission: Permission, limits?: Limits): Promise<void> {
    checkLimits('roles.grant', limits)
    checkArgument('a permission', 'object', permission)
    PERMISSION.check(permission)
    const { keys, access } = permission
    if (!access) throw new TypeError(`a permission needs "access": one of ${accesses.join(', ')}`)
    const request = { name, perm: { ...whole.selectionOf(keys), permType: types[access] } }
    await this.#calls.once(limits, (options) => this.#calls.core.auth.roleGrantPermission(request, options))
  }

  /**
   * Revokes a permission from a role.
   *
   * @param keys must be exactly the key or range that was granted
   */
  async revoke(name: string, keys: Key | Keys, limits?: Limits): Promise<void> {
    checkLimits('roles.revoke', limits)
    const request = { role: name, ...whole.selectionOf(keys) }
    await this.#calls.once(limits, (options) => this.#calls.core.auth.roleRevokePermission(request, options))
  }
}

function keysOf({ key, rangeEnd }: authpb.Permission): Key | Keys {
  if (rangeEnd.length === 0) return textOf(key)
  return withToJson({ from: key, to: isOpenEnd(rangeEnd) ? undefined : rangeEnd })
}
