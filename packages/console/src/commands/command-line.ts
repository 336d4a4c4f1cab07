/** What the console does, as command lines that do the same. */
import { shellWord } from './shell.ts'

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

export function etcdctl({ member, user }: Target, command: string): string {
  const endpoints = member === DEFAULT_MEMBER ? '' : ` --endpoints=${shellWord(member)}`
  return `etcdctl${endpoints}${user === undefined ? '' : ` --user=${shellWord(user)}`} ${command}`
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
