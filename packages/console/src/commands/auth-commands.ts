/** Commands about users, roles and authentication. No password is in them: `etcdctl` asks for it, and so does `read` before `curl`. */
import { shellWord } from '@etcd-ts/api'
import type { Permission } from '@etcd-ts/client/web'
import { namedKeys } from '../rights/named-keys.ts'
import { base64 } from './base64.ts'
import { ASK_PASSWORD, type Commands, curl, etcdctl, type Target } from './command-line.ts'

type Keys = Permission['keys']

/** A command of `etcdctl` with its flags, and its operands. */
type Call = readonly [command: string, ...operands: string[]]

/** @param path below `/v3/auth/` */
function authCommands(target: Target, call: Call, path: string, body: object): Commands {
  return {
    etcdctl: etcdctl(target, ...call),
    curl: curl(target, `auth/${path}`, shellWord(JSON.stringify(body))),
  }
}

/** Sends a user with a password that somebody types. */
function withPassword(target: Target, path: string, name: string): string {
  return `${ASK_PASSWORD} && ${curlWithPassword(target, path, name)}`
}

const PASSWORD_IN_JSON = String.raw`"$(printf %s "$PASSWORD" | sed 's/["\]/\\&/g')"`

function curlWithPassword(target: Target, path: string, name: string): string {
  const body = `${shellWord(`{"name":${JSON.stringify(name)},"password":"`)}${PASSWORD_IN_JSON}'"}'`
  return curl(target, `auth/${path}`, body)
}

/** Signs in for the other commands of `curl`, which send what this keeps in `TOKEN`. */
export function tokenCommand({ member, user = '' }: Target): string {
  const call = curlWithPassword({ member, user: undefined }, 'authenticate', user)
  return String.raw`${ASK_PASSWORD} && TOKEN=$(${call} | sed 's/.*"token":"\([^"]*\)".*/\1/')`
}

/** One after the other, until one fails. */
function inTurn(commands: readonly Commands[]): Commands {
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

export function giveRoleCommands(target: Target, user: string, role: string): Commands {
  return authCommands(target, ['user grant-role', user, role], 'user/grant', { user, role })
}

export function takeRoleCommands(target: Target, name: string, role: string): Commands {
  return authCommands(target, ['user revoke-role', name, role], 'user/revoke', { name, role })
}

export function addRoleCommands(target: Target, name: string): Commands {
  return authCommands(target, ['role add', name], 'role/add', { name })
}

export function deleteRoleCommands(target: Target, role: string): Commands {
  return authCommands(target, ['role delete', role], 'role/delete', { role })
}

export function allowCommands(target: Target, name: string, { keys, access }: Permission): Commands {
  const call = withKeys(['role grant-permission', name, access], keys)
  const perm = { permType: access.toUpperCase(), ...wireKeys(keys) }
  return authCommands(target, call, 'role/grant', { name, perm })
}

export function disallowCommands(target: Target, role: string, keys: Keys): Commands {
  const call = withKeys(['role revoke-permission', role], keys)
  return authCommands(target, call, 'role/revoke', { role, ...wireKeys(keys) })
}

/** @param missing what user `root` lacks: it is created, and given the role `root`, first */
export function turnOnCommands(target: Target, missing: 'user' | 'role' | undefined): Commands {
  const enable = authCommands(target, ['auth enable'], 'enable', {})
  const grant = giveRoleCommands(target, 'root', 'root')
  if (missing === undefined) return enable
  return inTurn([...(missing === 'user' ? [addUserCommands(target, 'root', true)] : []), grant, enable])
}

export function turnOffCommands(target: Target): Commands {
  return authCommands(target, ['auth disable'], 'disable', {})
}

/** Adds keys as `etcdctl role` takes them. */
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
      // With an empty key, `etcdctl` ignores the end. The first key of all is a NUL byte.
      return named.to === undefined
        ? [`${command} --from-key`, ...operands, named.from]
        : [command, ...operands, named.from || '\0', named.to]
  }
}

/** Keys as the API takes them: a zero byte is the first key of all, and the end of a range that has none. */
function wireKeys(keys: Keys): { readonly key: string; readonly range_end?: string } {
  if (typeof keys === 'string' || keys instanceof Uint8Array) return { key: base64(keys) }
  const { from, to } = keys
  return { key: base64(from.length === 0 ? '\0' : from), range_end: base64(to ?? '\0') }
}
