import type { Action, Client } from './client.ts'
import type { HttpResponse } from './transport.ts'
import { parseJson } from './members.ts'

export interface Node {
  readonly key: string
  readonly dir: boolean
  readonly value: string
  /** The children of a directory, if they were requested. */
  readonly nodes: readonly Node[] | undefined
  readonly createdIndex: number
  readonly modifiedIndex: number
  readonly expiration: string | undefined
  /** Remaining TTL in seconds, or 0 if the node does not expire. */
  readonly ttl: number
}

export interface KeysResponse {
  readonly action: string
  readonly node: Node
  readonly prevNode: Node | undefined
  /** The store's index at the time of the response (`X-Etcd-Index`). */
  readonly index: string
}

export class KeysError extends Error {
  override readonly name = 'KeysError'
}

export interface WriteConditions {
  readonly prevValue?: string
  /** 0 matches any index. */
  readonly prevIndex?: bigint
  readonly prevExist?: boolean
}

export interface WriteOptions extends WriteConditions {
  /** Write a directory instead of a value. */
  readonly dir?: boolean
  /** TTL in seconds. With 0 or less, the node does not expire. */
  readonly ttl?: bigint
}

export interface ReadOptions {
  readonly recursive: boolean
  readonly sorted: boolean
  readonly quorum: boolean
}

export interface DeleteOptions extends WriteConditions {
  readonly dir: boolean
  readonly recursive: boolean
}

export interface WatchOptions {
  readonly recursive: boolean
  /** 0 watches from the current index. */
  readonly afterIndex: bigint
}

type Query = Record<string, string>

export function readKey(
  client: Client,
  key: string,
  { recursive, sorted, quorum }: ReadOptions,
  signal: AbortSignal,
): Promise<KeysResponse> {
  const query = { recursive: String(recursive), sorted: String(sorted), quorum: String(quorum) }
  return call(client, { method: 'GET', path: pathOf(key), query }, signal)
}

export function writeKey(
  client: Client,
  key: string,
  value: string,
  { dir = false, ttl = 0n, ...conditions }: WriteOptions,
  signal: AbortSignal,
): Promise<KeysResponse> {
  const query = { ...conditionsQuery(conditions), ...(dir && { dir: 'true' }) }
  const form = { ...(!dir && { value }), ...ttlForm(ttl) }
  const once = conditions.prevExist === false
  return call(client, { method: 'PUT', path: pathOf(key), query, form, once }, signal)
}

export function createInOrder(
  client: Client,
  key: string,
  value: string,
  ttl: bigint,
  signal: AbortSignal,
): Promise<KeysResponse> {
  return call(client, { method: 'POST', path: pathOf(key), form: { value, ...ttlForm(ttl) } }, signal)
}

export function deleteKey(
  client: Client,
  key: string,
  { dir, recursive, ...conditions }: DeleteOptions,
  signal: AbortSignal,
): Promise<KeysResponse> {
  const query: Query = {
    ...conditionsQuery(conditions),
    ...(dir && { dir: 'true' }),
    ...(recursive && { recursive: 'true' }),
  }
  return call(client, { method: 'DELETE', path: pathOf(key), query, once: true }, signal)
}

/** Yields the changes of a key until `signal` aborts. */
export async function* watchKey(
  client: Client,
  key: string,
  { recursive, afterIndex }: WatchOptions,
  signal: AbortSignal,
): AsyncGenerator<KeysResponse> {
  let waitIndex = afterIndex > 0n ? afterIndex + 1n : 0n
  for (;;) {
    const query = { wait: 'true', waitIndex: String(waitIndex), recursive: String(recursive) }
    const response = await client.do({ method: 'GET', path: pathOf(key), query, waits: true }, signal)
    // The server closes an idle long poll with an empty response.
    if (isSuccess(response) && response.body.length === 0) continue
    const change = decode(response)
    yield change
    waitIndex = BigInt(change.node.modifiedIndex) + 1n
  }
}

function pathOf(key: string): string {
  if (key === '') return '/v2/keys'
  return `/v2/keys${key.startsWith('/') ? '' : '/'}${key}`
}

function conditionsQuery({ prevValue = '', prevIndex = 0n, prevExist }: WriteConditions): Query {
  return {
    ...(prevValue !== '' && { prevValue }),
    ...(prevIndex !== 0n && { prevIndex: String(BigInt.asUintN(64, prevIndex)) }),
    ...(prevExist !== undefined && { prevExist: String(prevExist) }),
  }
}

function ttlForm(ttl: bigint): Query {
  return ttl > 0n ? { ttl: String(ttl) } : {}
}

async function call(client: Client, action: Action, signal: AbortSignal): Promise<KeysResponse> {
  const response = await client.do(action, signal)
  if (isSuccess(response) && response.body.length === 0) throw new Error('client: response body is empty')
  return decode(response)
}

function isSuccess({ status }: HttpResponse): boolean {
  return status === 200 || status === 201
}

/** @throws KeysError for an error response, Error if the body is not a v2 API response */
function decode(response: HttpResponse): KeysResponse {
  const message = parseMessage(response)
  // A watch that loses its permission has already sent its status.
  if (!isSuccess(response) || 'errorCode' in message) {
    const { errorCode = 0, message: text = '', cause = '', index = 0 } = message as Partial<WireError>
    throw new KeysError(`${errorCode}: ${text} (${cause}) [${index}]`)
  }
  const { action = '', node, prevNode } = message as Partial<WireResponse>
  if (node === undefined) throw notEtcd()
  const index = response.headers['x-etcd-index']
  return {
    action,
    node: nodeOf(node),
    prevNode: prevNode && nodeOf(prevNode),
    index: typeof index === 'string' ? index : '0',
  }
}

interface WireError {
  readonly errorCode: number
  readonly message: string
  readonly cause: string
  readonly index: number
}

interface WireResponse {
  readonly action: string
  readonly node: WireNode
  readonly prevNode: WireNode
}

interface WireNode extends Partial<Omit<Node, 'nodes'>> {
  readonly nodes?: readonly WireNode[]
}

function parseMessage(response: HttpResponse): object {
  let message: unknown
  try {
    message = parseJson(response)
  } catch (error) {
    throw notEtcd(error)
  }
  if (typeof message !== 'object' || message === null) throw notEtcd()
  return message
}

function notEtcd(cause?: unknown): Error {
  const text = 'client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint'
  return new Error(text, { cause })
}

function nodeOf(wire: WireNode): Node {
  const { key = '', dir = false, value = '', createdIndex = 0, modifiedIndex = 0, ttl = 0 } = wire
  const { expiration, nodes } = wire
  return { key, dir, value, createdIndex, modifiedIndex, ttl, expiration, nodes: nodes?.map(nodeOf) }
}
