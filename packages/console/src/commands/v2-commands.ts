import { shellWord } from '@etcd-ts/api'
import { escaped } from '../route/route.ts'
import { type Commands, DEFAULT_MEMBER, type Target, userWord, withOperands } from './command-line.ts'

function etcdctl({ member, user }: Target, command: string, ...operands: readonly string[]): string {
  const endpoints = member === DEFAULT_MEMBER ? '' : ` --endpoints=${shellWord(member)}`
  const name = user === undefined ? '' : ` --username=${userWord(user)}`
  return withOperands(`ETCDCTL_API=2 etcdctl${endpoints}${name} ${command}`, operands)
}

function curl({ member, user }: Target, path: string, options = '', query = ''): string {
  const name = user === undefined ? '' : ` -u ${userWord(user)}`
  return `curl -s${name}${options} ${shellWord(`${member}/v2/keys${escaped(path)}${query}`)}`
}

function valueField(value: string): string {
  return value.includes('\0')
    ? `-d value=${escaped(value)}`
    : `--data-urlencode ${shellWord(`value=${value}`)}`
}

export function getV2Commands(target: Target, path: string): Commands {
  return { etcdctl: etcdctl(target, 'get', path), curl: curl(target, path) }
}

export function listV2Commands(target: Target, directory: string): Commands {
  return { etcdctl: etcdctl(target, 'ls -p', directory), curl: curl(target, directory) }
}

/** Writes a key if its modified index is still `index`. @param index 0 if the key must not exist */
export function changeV2Commands(target: Target, path: string, value: string, index: number): Commands {
  const [command, guard] =
    index === 0 ? ['mk', 'prevExist=false'] : [`set --swap-with-index=${index}`, `prevIndex=${index}`]
  return {
    etcdctl: etcdctl(target, command, path, value),
    curl: curl(target, path, ` -X PUT -d ${guard} ${valueField(value)}`),
  }
}

/** Deletes a key if its modified index is still `index`. */
export function deleteV2Commands(target: Target, path: string, index: number): Commands {
  return {
    etcdctl: etcdctl(target, `rm --with-index=${index}`, path),
    curl: curl(target, path, ' -X DELETE', `?prevIndex=${index}`),
  }
}

export function deleteV2DirectoryCommands(target: Target, path: string): Commands {
  return {
    etcdctl: etcdctl(target, 'rm --recursive', path),
    curl: curl(target, path, ' -X DELETE', '?recursive=true'),
  }
}

/** Rewrites the value with a new TTL. @param seconds undefined to remove the TTL */
export function ttlCommands(
  target: Target,
  path: string,
  value: string,
  seconds: number | undefined,
): Commands {
  const [flag, field] = seconds === undefined ? ['', ''] : [` --ttl=${seconds}`, ` -d ttl=${seconds}`]
  const form = ` -X PUT -d prevExist=true${field} ${valueField(value)}`
  return {
    etcdctl: etcdctl(target, `update${flag}`, path, value),
    curl: curl(target, path, form),
  }
}
