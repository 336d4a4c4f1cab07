/** Commands about users, roles and authentication. No password is in them: `etcdctl` asks for it, and so does `read` before `curl`. */
import type { Permission } from '@etcd-ts/client/web'
import { namedKeys } from '../rights/named-keys.ts'
import { base64 } from './base64.ts'
import { type Commands, curl, etcdctl, type Target } from './command-line.ts'
import { shellWord } from './shell.ts'

type Keys = Permission['keys']

/** @param path below `/v3/auth/` */
function authCommands(target: Target, command: string, path: string, body: object): Commands {
  return {
    etcdctl: etcdctl(target, command),
    curl: curl(target, `auth/${path}`, shellWord(JSON.stringify(body))),
  }
}

/** Sends a user with a password that somebody types. */
function withPassword(target: Target, path: string, name: string): string {
  return `read -rs PASSWORD && ${curlWithPassword(target, path, name)}`
}

function curlWithPassword(target: Target, path: string, name: string): string {
  const body = `${shellWord(`{"name":${JSON.stringify(name)},"password":"`)}"$PASSWORD"'"}'`
  return curl(target, `auth/${path}`, body)
}

/** Signs in for the other commands of `curl`, which send what this keeps in `TOKEN`. */
export function tokenCommand({ member, user = '' }: Target): string {
  const call = curlWithPassword({ member, user: undefined }, 'authenticate', user)
  return String.raw`read -rs PASSWORD && TOKEN=$(${call} | sed 's/.*"token":"\([^"]*\)".*/\1/')`
}

/** One after the other, until one fails. */
function inTurn(commands: readonly Commands[]): Commands {
  return {
    etcdctl: commands.map(({ etcdctl }) => etcdctl).join(' &&\n'),
    curl: commands.map(({ curl }) => curl).join(' &&\n'),
  }
}

export function addUserCommands(target: Target, name: string, hasPassword: boolean): Commands {
  const command = `user add ${shellWord(name)}`
  if (hasPassword) return { etcdctl: etcdctl(target, command), curl: withPassword(target, 'user/add', name) }
  return authCommands(target, `${command} --no-password`, 'user/add', { name, options: { noPassword: true } })
}

export function passwordCommands(target: Target, name: string): Commands {
  return {
    etcdctl: etcdctl(target, `user passwd ${shellWord(name)}`),
    curl: withPassword(target, 'user/changepw', name),
  }
}

export function deleteUserCommands(target: Target, name: string): Commands {
  return authCommands(target, `user delete ${shellWord(name)}`, 'user/delete', { name })
}

export function giveRoleCommands(target: Target, user: string, role: string): Commands {
  const command = `user grant-role ${shellWord(user)} ${shellWord(role)}`
  return authCommands(target, command, 'user/grant', { user, role })
}

export function takeRoleCommands(target: Target, name: string, role: string): Commands {
  const command = `user revoke-role ${shellWord(name)} ${shellWord(role)}`
  return authCommands(target, command, 'user/revoke', { name, role })
}

export function addRoleCommands(target: Target, name: string): Commands {
  return authCommands(target, `role add ${shellWord(name)}`, 'role/add', { name })
}

export function deleteRoleCommands(target: Target, role: string): Commands {
  return authCommands(target, `role delete ${shellWord(role)}`, 'role/delete', { role })
}

export function allowCommands(target: Target, name: string, { keys, access }: Permission): Commands {
  const command = `role grant-permission ${shellWord(name)} ${access} ${keyArguments(keys)}`
  const perm = { permType: access.toUpperCase(), ...wireKeys(keys) }
  return authCommands(target, command, 'role/grant', { name, perm })
}

export function disallowCommands(target: Target, role: string, keys: Keys): Commands {
  const command = `role revoke-permission ${shellWord(role)} ${keyArguments(keys)}`
  return authCommands(target, command, 'role/revoke', { role, ...wireKeys(keys) })
}

/** @param missing what user `root` lacks: it is created, and given the role `root`, first */
export function turnOnCommands(target: Target, missing: 'user' | 'role' | undefined): Commands {
  const enable = authCommands(target, 'auth enable', 'enable', {})
  const grant = giveRoleCommands(target, 'root', 'root')
  if (missing === undefined) return enable
  return inTurn([...(missing === 'user' ? [addUserCommands(target, 'root', true)] : []), grant, enable])
}

export function turnOffCommands(target: Target): Commands {
  return authCommands(target, 'auth disable', 'disable', {})
}

/** Keys as `etcdctl role` takes them. */
function keyArguments(keys: Keys): string {
  const named = namedKeys(keys)
  switch (named.are) {
    case 'all':
      return "--prefix ''"
    case 'one':
      return shellWord(named.text)
    case 'prefix':
      return `--prefix ${shellWord(named.text)}`
    case 'range':
      return named.to === undefined
        ? `--from-key ${shellWord(named.from)}`
        : `${shellWord(named.from)} ${shellWord(named.to)}`
  }
}

/** Keys as the API takes them: a zero byte is the first key of all, and the end of a range that has none. */
function wireKeys(keys: Keys): { readonly key: string; readonly range_end?: string } {
  if (typeof keys === 'string' || keys instanceof Uint8Array) return { key: base64(keys) }
  const { from, to } = keys
  return { key: base64(from.length === 0 ? '\0' : from), range_end: base64(to ?? '\0') }
}
