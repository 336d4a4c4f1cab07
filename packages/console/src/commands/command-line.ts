/** Builds the `etcdctl` and `curl` command lines that are equivalent to a console action. */
import { shellWord } from '@etcd-ts/api'

export interface Commands {
  readonly etcdctl: string
  readonly curl: string
}

export interface Target {
  /** A client URL without a trailing slash, such as `http://localhost:2379`. */
  readonly member: string
  readonly user: string | undefined
}

export const DEFAULT_MEMBER = 'http://localhost:2379'

/** Replaces a command with a NUL byte in an argument, which the shell would truncate to a different key. */
const NO_COMMAND = '# etcdctl cannot take an argument with a NUL byte. Use curl.'

/** Reads a password without echo, preserving leading and trailing spaces. */
export const ASK_PASSWORD = 'IFS= read -rs PASSWORD'

/** Appends `operands` to `command`, quoted and protected from being parsed as flags. */
export function withOperands(command: string, operands: readonly string[]): string {
  if (operands.some((operand) => operand.includes('\0'))) return NO_COMMAND
  return [command, ...endOfFlags(operands), ...operands.map(shellWord)].join(' ')
}

/** Returns `--` if one of `operands` would otherwise be parsed as a flag. */
export function endOfFlags(operands: readonly string[]): string[] {
  return operands.some((operand) => operand.startsWith('-')) ? ['--'] : []
}

/** @param command includes its flags @param operands unquoted keys, values and names */
export function etcdctl({ member, user }: Target, command: string, ...operands: readonly string[]): string {
  const endpoints = member === DEFAULT_MEMBER ? '' : ` --endpoints=${shellWord(member)}`
  const name = user === undefined ? '' : ` --user=${userWord(user)}`
  return withOperands(`etcdctl${endpoints}${name} ${command}`, operands)
}

/** The quoted user name, or a placeholder if it contains a NUL byte. */
export function userWord(user: string): string {
  return user.includes('\0') ? 'USER' : shellWord(user)
}

/**
 * Builds a command that redirects the input or output of `etcdctl`. The shell reads the password, because `etcdctl`
 * would take it from the redirected input or write its prompt to the redirected output.
 *
 * @param around builds the whole command from the `etcdctl` invocation
 */
export function redirected(target: Target, call: string, around: (call: string) => string): string {
  if (call === NO_COMMAND) return call
  if (target.user === undefined) return around(call)
  return `${ASK_PASSWORD} && ${around(`ETCDCTL_PASSWORD="$PASSWORD" ${call}`)}`
}

/**
 * @param path of the JSON gateway, relative to `/v3/`
 * @param body the request, which must not contain user-supplied text, or else a quoted shell word that expands to the
 *   JSON
 */
export function curl(target: Target, path: string, body: object | string): string {
  const data = typeof body === 'string' ? body : `'${JSON.stringify(body)}'`
  return `${curlCall(target, path)} -d ${data}`
}

export function needsToken(command: string): boolean {
  return command.includes(TOKEN_HEADER)
}

const TOKEN_HEADER = '-H "Authorization: $TOKEN"'

/** Like `curl`, without the body. */
export function curlCall({ member, user }: Target, path: string): string {
  const token = user === undefined ? '' : ` ${TOKEN_HEADER}`
  return `curl -s ${shellWord(`${member}/v3/${path}`)}${token}`
}
