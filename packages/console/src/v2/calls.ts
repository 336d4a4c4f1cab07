/** The calls of API 2 about keys: `/v2/keys` of the member that the page asks. */
import { signal } from '@preact/signals'
import { base64 } from '../commands/base64.ts'
import { escaped } from '../route/route.ts'
import { session } from '../session/session.ts'

/** A key or a directory. */
export interface V2Node {
  /** Its path: `/config/color`; the root has none. */
  readonly key?: string
  readonly dir?: boolean
  readonly value?: string
  /** Seconds that are left. */
  readonly ttl?: number
  readonly nodes?: readonly V2Node[]
  readonly modifiedIndex: number
  readonly createdIndex: number
}

interface Answer {
  readonly node: V2Node
}

/** A user of API 2, which has users of its own. */
export interface V2User {
  readonly name: string
  readonly password: string
}

/** Whoever the calls are made as; undefined: a guest. */
export const v2User = signal<V2User | undefined>(undefined)

/** By the numbers that API 2 has for them; the others say themselves what they mean. */
const REASONS: Readonly<Record<number, V2Error['reason']>> = {
  100: 'notFound',
  101: 'conflict',
  105: 'conflict',
  110: 'permissionDenied',
  300: 'noLeader',
  301: 'noLeader',
}

export class V2Error extends Error {
  override readonly name = 'V2Error'
  readonly reason: 'notFound' | 'conflict' | 'permissionDenied' | 'noLeader' | 'unavailable' | 'other'

  constructor(reason: V2Error['reason'], message: string, options?: ErrorOptions) {
    super(message, options)
    this.reason = reason
  }
}

export type Parameters = Readonly<Record<string, string | number | boolean | undefined>>

/** @throws V2Error when no member answers */
export async function send(
  method: 'GET' | 'HEAD' | 'PUT' | 'DELETE',
  path: string,
  parameters: Parameters = {},
  signal?: AbortSignal,
): Promise<Response> {
  const form = Object.entries(parameters)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => `${name}=${escaped(String(value))}`)
    .join('&')
  const place = `${session.peek().core.endpoint.replace(/\/$/, '')}/v2/keys${escaped(path)}`
  const { name, password } = v2User.peek() ?? {}
  const headers = new Headers()
  if (name !== undefined) headers.set('Authorization', `Basic ${base64(`${name}:${password}`)}`)
  if (method === 'PUT') headers.set('Content-Type', 'application/x-www-form-urlencoded')
  const [url, body] = method === 'PUT' ? [place, form] : [form === '' ? place : `${place}?${form}`, null]
  try {
    return await fetch(url, { method, headers, body, ...(signal && { signal }) })
  } catch (cause) {
    throw new V2Error('unavailable', `${place} cannot be reached`, { cause })
  }
}

/** @throws V2Error */
async function call(method: 'GET' | 'PUT' | 'DELETE', path: string, parameters: Parameters): Promise<V2Node> {
  const response = await send(method, path, parameters)
  const answer = (await response.json()) as Answer | ErrorAnswer
  if ('node' in answer) return answer.node
  const { errorCode, message, cause } = answer
  throw new V2Error(REASONS[errorCode] ?? 'other', `${message} (${cause})`)
}

interface ErrorAnswer {
  readonly errorCode: number
  readonly message: string
  readonly cause: string
}

/** Reads a key, or a directory with what is in it. @throws V2Error */
export function readNode(path: string, parameters: Parameters = {}): Promise<V2Node> {
  return call('GET', path, parameters)
}

/** @param parameters as API 2 defines them: `value`, `ttl`, `dir`, `prevIndex`, `prevExist` @throws V2Error */
export function writeNode(path: string, parameters: Parameters): Promise<V2Node> {
  return call('PUT', path, parameters)
}

/** @throws V2Error */
export function deleteNode(path: string, parameters: Parameters): Promise<V2Node> {
  return call('DELETE', path, parameters)
}
