import { JsonNumber, type JsonValue, parseJson } from '@etcd-ts/api'
import { type Clock, messageOf } from '@etcd-ts/platform'
import { type ExchangeResponse, ExchangeTimeoutError, exchange } from './http-request.ts'

export interface V2Node {
  readonly key: string
  readonly value: string
  readonly createdIndex: number
  readonly nodes: readonly V2Node[]
}

export interface V2Response {
  readonly node: V2Node
  /** The store's index at the time of the response. */
  readonly index: number
}

/** An error from the v2 store, with etcd's error code (105: key already exists). */
export class V2Error extends Error {
  override readonly name = 'V2Error'
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}

/** A transient failure, which may be retried. */
export class V2UnavailableError extends Error {
  override readonly name = 'V2UnavailableError'
}

export class V2ResponseError extends Error {
  override readonly name = 'V2ResponseError'
}

export const V2_NODE_EXISTS = 105
const INDEX_CLEARED = 401

const NOT_JSON = 'client: response is invalid json. The endpoint is probably not valid etcd cluster endpoint.'
const REQUEST_MS = 5_000
/** Bounds a watch, because its connection may be dropped silently. */
const WATCH_MS = 60_000

/** Reads and writes keys in a v2 store over HTTP. A key is the path of its URL. */
export class V2Keys {
  /** Scheme, host and port. */
  readonly endpoint: string
  readonly #proxy: URL | undefined
  readonly #clock: Clock

  constructor(endpoint: string, proxy: URL | undefined, clock: Clock) {
    this.endpoint = endpoint
    this.#proxy = proxy
    this.#clock = clock
  }

  /** @throws V2Error, V2UnavailableError or V2ResponseError */
  async get(key: string): Promise<V2Response> {
    const url = this.#url(key, { quorum: 'false', recursive: 'false', sorted: 'false' })
    return read(await this.#send({ url, method: 'GET', timeoutMs: REQUEST_MS }))
  }

  /** Creates a key that must not exist yet. @throws V2Error, V2UnavailableError or V2ResponseError */
  async create(key: string, value: string): Promise<void> {
    const url = this.#url(key, { prevExist: 'false' })
    const form = new URLSearchParams({ value })
    read(await this.#send({ url, method: 'PUT', form, timeoutMs: REQUEST_MS }))
  }

  /** Waits up to a minute for a change to `key` or its descendants after `index`. */
  async changed(key: string, index: number): Promise<void> {
    const url = this.#url(key, { recursive: 'true', wait: 'true', waitIndex: String(index + 1) })
    let response: ExchangeResponse
    try {
      response = await this.#send({ url, method: 'GET', timeoutMs: WATCH_MS })
    } catch (error) {
      if (error instanceof Error && error.cause instanceof ExchangeTimeoutError) return
      throw error
    }
    // The body is empty if the server closes the watch.
    if (response.body === '') return
    try {
      read(response)
    } catch (error) {
      // If the event history no longer reaches back to `index`, treat that as a change.
      if (!(error instanceof V2Error && error.code === INDEX_CLEARED)) throw error
    }
  }

  #url(key: string, query: Readonly<Record<string, string>>): URL {
    const url = new URL(this.endpoint)
    url.pathname = key
    url.search = new URLSearchParams(query).toString()
    return url
  }

  async #send(request: {
    url: URL
    method: 'GET' | 'PUT'
    form?: URLSearchParams
    timeoutMs: number
  }): Promise<ExchangeResponse> {
    let response: ExchangeResponse
    try {
      response = await exchange({ ...request, proxy: this.#proxy, clock: this.#clock })
    } catch (error) {
      throw unavailable(messageOf(error), { cause: error })
    }
    if (response.status >= 500) {
      throw unavailable(`client: etcd member ${this.endpoint} returns server error [${response.status}]`)
    }
    return response
  }
}

function unavailable(text: string, options?: ErrorOptions): V2UnavailableError {
  return new V2UnavailableError(
    `client: etcd cluster is unavailable or misconfigured; error #0: ${text}`,
    options,
  )
}

function read({ status, headers, body }: ExchangeResponse): V2Response {
  let value: JsonValue
  try {
    value = parseJson(body)
  } catch (error) {
    throw new V2ResponseError(NOT_JSON, { cause: error })
  }
  const fields = fieldsOf(value)
  if (status !== 200 && status !== 201) {
    const code = countOf(fields['errorCode'])
    const { message, cause } = fields
    if (code === undefined || typeof message !== 'string') throw new V2ResponseError(NOT_JSON)
    const place = typeof cause === 'string' ? cause : ''
    throw new V2Error(code, `${code}: ${message} (${place}) [${countOf(fields['index']) ?? 0}]`)
  }
  const header = headers['x-etcd-index']
  const index = typeof header === 'string' && /^\d{1,15}$/.test(header) ? Number(header) : 0
  return { node: nodeOf(fields['node']), index }
}

type Fields = Readonly<Record<string, JsonValue | undefined>>

function fieldsOf(value: JsonValue | undefined): Fields {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || value instanceof JsonNumber) {
    throw new V2ResponseError(NOT_JSON)
  }
  return value as Fields
}

function countOf(value: JsonValue | undefined): number | undefined {
  return value instanceof JsonNumber && /^\d{1,15}$/.test(value.text) ? Number(value.text) : undefined
}

function nodeOf(value: JsonValue | undefined): V2Node {
  const { key, value: text, createdIndex, nodes } = fieldsOf(value)
  if (typeof key !== 'string') throw new V2ResponseError(NOT_JSON)
  return {
    key,
    value: typeof text === 'string' ? text : '',
    createdIndex: countOf(createdIndex) ?? 0,
    nodes: Array.isArray(nodes) ? nodes.map(nodeOf) : [],
  }
}
