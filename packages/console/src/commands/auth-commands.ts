/**
 * Commands for users, roles and authentication. They never contain a password: `etcdctl` prompts for it, and the
 * `curl` variants use `read`.
 */
import { shellWord } from '@etcd-ts/api'
import type { Permission } from '@etcd-ts/client/web'
import { namedKeys } from '../access/named-keys.ts'
import { base64 } from './base64.ts'
import { ASK_PASSWORD, type Commands, curl, etcdctl, type Target } from './command-line.ts'

type Keys = Permission['keys']

/** An `etcdctl` command with its flags, followed by its operands. */
type Call = readonly [command: string, ...operands: string[]]

/** @param path relative to `/v3/auth/` */
function authCommands(target: Target, call: Call, path: string, body: object): Commands {
  return {
    etcdctl: etcdctl(target, ...call),
    curl: curl(target, `auth/${path}`, shellWord(JSON.stringify(body))),
  }
}

/** Reads a password from the terminal and sends it with the user name. */
function withPassword(target: Target, path: string, name: string): string {
  return `${ASK_PASSWORD} && ${curlWithPassword(target, path, name)}`
}

const PASSWORD_IN_JSON = String.raw`"$(printf %s "$PASSWORD" | sed 's/["\]/\\&/g')"`

function curlWithPassword(target: Target, path: string, name: string): string {
  const body = `${shellWord(`{"name":${JSON.stringify(name)},"password":"`)}${PASSWORD_IN_JSON}'"}'`
  return curl(target, `auth/${path}`, body)
}

/** Authenticates and stores the token in `$TOKEN`, which the other `curl` commands send. */
export function tokenCommand({ member, user = '' }: Target): string {
  const call = curlWithPassword({ member, user: undefined }, 'authenticate', user)
  return String.raw`${ASK_PASSWORD} && TOKEN=$(${call} | sed 's/.*"token":"\([^"]*\)".*/\1/')`
}

function chained(commands: readonly Commands[]): Commands {
  return {
    etcdctl: commands.map(({ etcdctl }) => etcdctl).join(' &&\n'),
    curl: commands.map(({ curl }) => curl).join(' &&\n'),
  }
}

export function addUserCommands(target: Target, name: string, hasPassword: boolean): Commands {
  if (hasPassword)
    return { etcdctl: etcdctl(target, 'user add', name), curl: withPassword(target, 'user/add', name) }
  return authCommands(target, ['user add --no-password', name], 'user/add', {
    name,
    options: { noPassword: true },
  })
}

export function passwordCommands(target: Target, name: string): Commands {
  return {
    etcdctl: etcdctl(target, 'user passwd', name),
    curl: withPassword(target, 'user/changepw', name),
  }
}

export function deleteUserCommands(target: Target, name: string): Commands {
  return authCommands(target, ['user delete', name], 'user/delete', { name })
}

export function grantRoleCommands(target: Target, user: string, role: string): Commands {
  return authCommands(target, ['user grant-role', user, role], 'user/grant', { user, role })
}

export function revokeRoleCommands(target: Target, name: string, role: string): Commands {
  return authCommands(target, ['user revoke-role', name, role], 'user/revoke', { name, role })
}

export function addRoleCommands(target: Target, name: string): Commands {
  return authCommands(target, ['role add', name], 'role/add', { name })
}

export function deleteRoleCommands(target: Target, role: string): Commands {
  return authCommands(target, ['role delete', role], 'role/delete', { role })
}

export function grantPermissionCommands(
  target: Target,
  name: string,
  { keys, access }: Permission,
): Commands {
  const call = withKeys(['role grant-permission', name, access], keys)
  const perm = { permType: access.toUpperCase(), ...wireKeys(keys) }
  return authCommands(target, call, 'role/grant', { name, perm })
}

export function revokePermissionCommands(target: Target, role: string, keys: Keys): Commands {
  const call = withKeys(['role revoke-permission', role], keys)
  return authCommands(target, call, 'role/revoke', { role, ...wireKeys(keys) })
}

/** @param missing whether the root user must first be created, or only granted the root role */
export function enableAuthCommands(target: Target, missing: 'user' | 'role' | undefined): Commands {
  const enable = authCommands(target, ['auth enable'], 'enable', {})
  const grant = grantRoleCommands(target, 'root', 'root')
  if (missing === undefined) return enable
  return chained([...(missing === 'user' ? [addUserCommands(target, 'root', true)] : []), grant, enable])
}

export function disableAuthCommands(target: Target): Commands {
  return authCommands(target, ['auth disable'], 'disable', {})
}

/** Appends a key range in the syntax of `etcdctl role`. */
function withKeys([command, ...operands]: Call, keys: Keys): Call {
  const named = namedKeys(keys)
  switch (named.are) {
    case 'all':
      return [`${command} --prefix`, ...operands, '']
    case 'one':
      return [command, ...operands, named.text]
    case 'prefix':
      return [`${command} --prefix`, ...operands, named.text]
    case 'range':
      // `etcdctl` ignores the range end if the key is empty, so use the smallest valid key, a NUL byte.
      return named.to === undefined
        ? [`${command} --from-key`, ...operands, named.from]
        : [command, ...operands, named.from || '\0', named.to]
  }
}

/** A range in wire format, where a zero byte is the smallest key and, as `range_end`, means no upper bound. */
function wireKeys(keys: Keys): { readonly key: string; readonly range_end?: string } {
  if (typeof keys === 'string' || keys instanceof Uint8Array) return { key: base64(keys) }
  const { from, to } = keys
  return { key: base64(from.length === 0 ? '\0' : from), range_end: base64(to ?? '\0') }
}
