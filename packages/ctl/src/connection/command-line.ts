import { shellWord } from '@etcd-ts/api'
import type { Invocation } from '../cli/command.ts'
import { variableOf } from './environment.ts'

/** The flags that a pasted command needs in order to connect as this one did. Secrets are left out. */
const CONNECTION_FLAGS = ['cacert', 'cert', 'key', 'insecure-transport', 'insecure-skip-tls-verify', 'user']

/** An etcdctl command to paste into the shell that has run this one. */
export function commandLine(
  args: readonly string[],
  endpoints: readonly string[],
  { flags, globals, io }: Invocation,
): string {
  const isInEnvironment = (variable: string): boolean => io.env[variable] !== undefined
  const repeated = globals.flatMap((flag) => {
    const { name } = flag
    if (!CONNECTION_FLAGS.includes(name) || !flags.changed(name) || isInEnvironment(variableOf(flag)))
      return []
    const value = flags.shown(flag)
    return [`--${name}=${name === 'user' && !flags.changed('password') ? value.split(':')[0] : value}`]
  })
  // etcdctl rejects a flag whose variable is set, so override the variable instead.
  const variables: string[] = []
  const words: string[] = []
  for (const arg of [`--endpoints=${endpoints.join(',')}`, ...repeated, ...args]) {
    const flag = globals.find(({ name }) => arg.startsWith(`--${name}=`))
    if (flag === undefined || !isInEnvironment(variableOf(flag))) words.push(shellWord(arg))
    else variables.push(`${variableOf(flag)}=${shellWord(arg.slice(arg.indexOf('=') + 1))}`)
  }
  return [...variables, 'etcdctl', ...words].join(' ')
}
