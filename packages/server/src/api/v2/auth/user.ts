import { formatJson } from '@etcd-ts/api'
import { ROOT } from '@etcd-ts/auth'
import { compareUtf8 } from '@etcd-ts/v2store'
import { V2AuthError } from './auth-error.ts'
import { type Fields, textOf, textsOf } from './auth-json.ts'
import { listJson } from './role.ts'

export interface User {
  readonly name: string
  readonly passwordHash: string
  readonly roles: readonly string[] | null
}

export interface UserRequest {
  readonly name: string
  /** Plaintext; empty if not given. */
  readonly password: string
  readonly roles: readonly string[]
  readonly grant: readonly string[]
  readonly revoke: readonly string[]
}

/** `{"user":..,"password":..,"roles":[..],"grant":[..],"revoke":[..]}`. @throws JsonError */
export function parseUserRequest(fields: Fields): UserRequest {
  return {
    name: textOf(fields.get('user')),
    // Go decodes a lone surrogate as U+FFFD. `Passwords` would take it for a byte that is not UTF-8.
    password: textOf(fields.get('password')).toWellFormed(),
    roles: textsOf(fields.get('roles')) ?? [],
    grant: textsOf(fields.get('grant')) ?? [],
    revoke: textsOf(fields.get('revoke')) ?? [],
  }
}

/** Parses a stored user, which has the format of a request with the hash in `password`. @throws JsonError */
export function parseUser(fields: Fields): User {
  const name = textOf(fields.get('user'))
  return {
    name,
    passwordHash: textOf(fields.get('password')),
    roles: withRootRole(name, textsOf(fields.get('roles'))),
  }
}

/** The user `root` keeps the role `root` even if it was revoked, or no user might be left to grant it again. */
export function withRootRole(name: string, roles: readonly string[] | null): readonly string[] | null {
  return name !== ROOT || roles?.includes(ROOT) === true ? roles : [...(roles ?? []), ROOT]
}

/** The stored form, which includes the password hash. */
export function storedUserJson({ name, passwordHash, roles }: User): string {
  return `{"user":${formatJson(name)},"password":${formatJson(passwordHash)},"roles":${listJson(roles)}}`
}

/** The form sent to clients, which omits the password hash. */
export function userJson({ name, roles }: User): string {
  return `{"user":${formatJson(name)},"roles":${listJson(roles)}}`
}

/** Applies grants and revocations. @throws V2AuthError if the user already has a granted role or lacks a revoked one */
export function changeRoles(user: User, { grant, revoke }: UserRequest): readonly string[] {
  const roles = new Set(user.roles)
  for (const role of grant) {
    if (roles.has(role)) throw new V2AuthError(409, `Granting duplicate role ${role} for user ${user.name}`)
    roles.add(role)
  }
  for (const role of revoke) {
    if (!roles.delete(role))
      throw new V2AuthError(409, `Revoking ungranted role ${role} for user ${user.name}`)
  }
  return [...roles].sort(compareUtf8)
}
