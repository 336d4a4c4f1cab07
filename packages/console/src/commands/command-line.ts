/** What the console does, as command lines that do the same. */
import { shellWord } from '@etcd-ts/api'

export interface Commands {
  readonly etcdctl: string
  readonly curl: string
}

/** Where the commands go, and as whom. */
export interface Target {
  /** Address of a member, without a slash at its end: `http://localhost:2379`. */
  readonly member: string
  readonly user: string | undefined
}

export const DEFAULT_MEMBER = 'http://localhost:2379'

/** Stands for a command that cannot be written: a shell would cut the argument short, and the command would hit other keys. */
const NO_COMMAND = '# etcdctl cannot take an argument with a NUL byte. Use curl.'

/** Reads a password without showing it, blanks at its ends included. */
export const ASK_PASSWORD = 'IFS= read -rs PASSWORD'

/** `command`, which has the flags, followed by `operands` as words that are no flags. */
export function withOperands(command: string, operands: readonly string[]): string {
  if (operands.some((operand) => operand.includes('\0'))) return NO_COMMAND
  return [command, ...endOfFlags(operands), ...operands.map(shellWord)].join(' ')
}

/** `--` if one of `operands` would be taken for a flag. */
export function endOfFlags(operands: readonly string[]): string[] {
  return operands.some((operand) => operand.startsWith('-')) ? ['--'] : []
}

/** @param command with its flags. @param operands keys, values and names, as they are */
export function etcdctl({ member, user }: Target, command: string, ...operands: readonly string[]): string {
  const endpoints = member === DEFAULT_MEMBER ? '' : ` --endpoints=${shellWord(member)}`
  const name = user === undefined ? '' : ` --user=${userWord(user)}`
  return withOperands(`etcdctl${endpoints}${name} ${command}`, operands)
}

/** The name of the user who has signed in; a placeholder if no argument can hold it. */
export function userWord(user: string): string {
  return user.includes('\0') ? 'USER' : shellWord(user)
}

/**
 * A command that redirects the input or output of `etcdctl`. There, `etcdctl` would take its input for the password, or write its
 * prompt into the output; so the shell asks.
 *
 * @param around makes the whole command from the call of `etcdctl`
 */
export function redirected(target: Target, call: string, around: (call: string) => string): string {
  if (call === NO_COMMAND) return call
  if (target.user === undefined) return around(call)
  return `${ASK_PASSWORD} && ${around(`ETCDCTL_PASSWORD="$PASSWORD" ${call}`)}`
}

/**
 * @param path of the JSON gateway, below `/v3/`
 * @param body of the request, without texts of people; with them, a word of the shell that makes the JSON
 */
export function curl(target: Target, path: string, body: object | string): string {
  const data = typeof body === 'string' ? body : `'${JSON.stringify(body)}'`
  return `${curlCall(target, path)} -d ${data}`
}

/** Whether a command takes the token of a user from the shell. */
export function needsToken(command: string): boolean {
  return command.includes(TOKEN_HEADER)
}

const TOKEN_HEADER = '-H "Authorization: $TOKEN"'

/** The same without the body. */
export function curlCall({ member, user }: Target, path: string): string {
  const token = user === undefined ? '' : ` ${TOKEN_HEADER}`
  return `curl -s ${shellWord(`${member}/v3/${path}`)}${token}`
}
