import { type JsonValue, formatJson } from '@etcd-ts/api'
import { ROOT } from '@etcd-ts/auth'
import { compareUtf8, jsonString } from '@etcd-ts/v2store'
import { V2AuthError } from './auth-error.ts'
import { type Fields, fieldsOf, textOf, textsOf } from './auth-json.ts'

/** The paths that a role may read and write. A trailing `*` matches any suffix. */
export interface Permissions {
  readonly read: readonly string[] | null
  readonly write: readonly string[] | null
}

export interface Role {
  readonly name: string
  readonly permissions: Permissions
}

/** The body of a role request: either the permissions, or changes to them. */
export interface RoleRequest extends Role {
  readonly grant: Permissions
  readonly revoke: Permissions
}

export const GUEST = 'guest'

const EVERYTHING: Permissions = { read: ['/*'], write: ['/*'] }
export const rootRole: Role = { name: ROOT, permissions: EVERYTHING }
export const guestRole: Role = { name: GUEST, permissions: EVERYTHING }

/** Whether `role` grants the access. A recursive access requires a wildcard pattern. */
export function mayAccess(role: Role, key: string, { write, recursive }: Access): boolean {
  if (role.name === ROOT) return true
  const patterns = (write ? role.permissions.write : role.permissions.read) ?? []
  return patterns.some((pattern) => {
    if (pattern.endsWith('*')) return key.startsWith(pattern.slice(0, -1))
    return !recursive && key === pattern
  })
}

interface Access {
  readonly write: boolean
  readonly recursive: boolean
}

/** `{"role":..,"permissions":{"kv":{"read":[..],"write":[..]}}}`, and `grant` and `revoke` of the same form. @throws JsonError */
export function parseRole(fields: Fields): RoleRequest {
  return {
    name: textOf(fields.get('role')),
    permissions: parsePermissions(fields.get('permissions')),
    grant: parsePermissions(fields.get('grant')),
    revoke: parsePermissions(fields.get('revoke')),
  }
}

function parsePermissions(json: JsonValue | undefined): Permissions {
  const kv = fieldsOf(fieldsOf(json).get('kv'))
  return { read: textsOf(kv.get('read')), write: textsOf(kv.get('write')) }
}

export function roleJson({ name, permissions: { read, write } }: Role): string {
  const kv = `{"read":${listJson(read)},"write":${listJson(write)}}`
  return `{"role":${formatJson(name)},"permissions":{"kv":${kv}}}`
}

export function listJson(list: readonly string[] | null): string {
  return list === null ? 'null' : `[${list.map((text) => jsonString(text)).join()}]`
}

export function isEmpty({ read, write }: Permissions): boolean {
  return (read?.length ?? 0) === 0 && (write?.length ?? 0) === 0
}

/** @throws V2AuthError if a granted permission is already present */
export function changePermissions(before: Permissions, grant: Permissions, revoke: Permissions): Permissions {
  return {
    read: changeList(before.read, grant.read, revoke.read, 'read'),
    write: changeList(before.write, grant.write, revoke.write, 'write'),
  }
}

function changeList(
  before: readonly string[] | null,
  granted: readonly string[] | null,
  revoked: readonly string[] | null,
  kind: string,
): readonly string[] {
  const paths = new Set(before)
  for (const path of granted ?? []) {
    if (paths.has(path)) throw new V2AuthError(409, `Granting duplicate ${kind} permission ${path}`)
    paths.add(path)
  }
  for (const path of revoked ?? []) paths.delete(path)
  return [...paths].sort(compareUtf8)
}
