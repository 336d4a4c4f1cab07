import { SAME_ORIGIN_HEADER } from '@etcd-ts/api'
import { signal } from '@preact/signals'
import { base64 } from '../commands/base64.ts'
import { escaped } from '../route/route.ts'
import { session, commandTarget } from '../session/session.ts'
import type { Target } from '../commands/command-line.ts'

export interface V2Node {
  /** The path, such as `/config/color`. Absent for the root. */
  readonly key?: string
  readonly dir?: boolean
  readonly value?: string
  /** The remaining TTL in seconds. */
  readonly ttl?: number
  readonly nodes?: readonly V2Node[]
  readonly modifiedIndex: number
  readonly createdIndex: number
}

interface NodeBody {
  readonly node: V2Node
}

/** Credentials for the v2 API, whose users are separate from those of v3. */
export interface V2User {
  readonly name: string
  readonly password: string
}

/** The user of all v2 requests. Undefined for the guest role. */
export const v2User = signal<V2User | undefined>(undefined)

/** Reasons by v2 error code. For any other code, the server's message is shown. */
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

/** @throws V2Error if the member is unreachable */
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
  if (new URL(place).origin === location.origin) headers.set(SAME_ORIGIN_HEADER, '1')
  if (method === 'PUT') headers.set('Content-Type', 'application/x-www-form-urlencoded')
  const [url, body] = method === 'PUT' ? [place, form] : [form === '' ? place : `${place}?${form}`, null]
  try {
    return await fetch(url, { method, headers, body, ...(signal && { signal }) })
  } catch (cause) {
    throw new V2Error('unavailable', `${place} cannot be reached`, { cause })
  }
}

async function call(method: 'GET' | 'PUT' | 'DELETE', path: string, parameters: Parameters): Promise<V2Node> {
  const response = await send(method, path, parameters)
  const body = (await response.json()) as NodeBody | ErrorBody
  if ('node' in body) return body.node
  const { errorCode, message, cause } = body
  throw new V2Error(REASONS[errorCode] ?? 'other', `${message} (${cause})`)
}

interface ErrorBody {
  readonly errorCode: number
  readonly message: string
  readonly cause: string
}

/** Reads a key, or a directory with its children. @throws V2Error */
export function readNode(path: string, parameters: Parameters = {}): Promise<V2Node> {
  return call('GET', path, parameters)
}

/** @param parameters those of the v2 API: `value`, `ttl`, `dir`, `prevIndex`, `prevExist` @throws V2Error */
export function writeNode(path: string, parameters: Parameters): Promise<V2Node> {
  return call('PUT', path, parameters)
}

export function deleteNode(path: string, parameters: Parameters): Promise<V2Node> {
  return call('DELETE', path, parameters)
}

/** Like `commandTarget`, with the v2 user. */
export function v2Target(): Target {
  return { ...commandTarget(), user: v2User.value?.name }
}
