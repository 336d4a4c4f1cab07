/** A v2 API client that tries each endpoint of the cluster until one responds. */
import { messageOf } from '@etcd-ts/platform/error-texts'
import { DeadlineError } from './deadline.ts'
import { roundTrip, type HttpResponse, type HttpRequest, type TransportOptions } from './transport.ts'
import { TransportError } from './transport-error.ts'
import { below, encodeForm, parseUrl, urlText, type HttpUrl } from './url.ts'

/** A request that is not yet bound to an endpoint. */
export interface Action {
  readonly method: string
  /** The unescaped path, such as `/v2/keys/a b`. */
  readonly path: string
  readonly query?: Readonly<Record<string, string>>
  /** The body, as a form or as JSON. */
  readonly form?: Readonly<Record<string, string>>
  readonly json?: unknown
  /** Whether this is a long poll, which has no timeout. */
  readonly waits?: boolean
  /** Whether the request is not idempotent and must not be retried. */
  readonly once?: boolean
}

export interface ClientOptions {
  readonly endpoints: readonly string[]
  readonly transport: TransportOptions
  /** Timeout for the response headers; 0 or less disables it. */
  readonly headerTimeoutMs: number
  readonly credentials?: { readonly name: string; readonly password: string } | undefined
  /** Called with every request before it is sent. */
  readonly onRequest?: ((request: HttpRequest) => void) | undefined
}

/** Thrown when every endpoint failed. Holds one error per endpoint. */
export class ClusterError extends Error {
  override readonly name = 'ClusterError'
  readonly errors: readonly Error[]

  constructor(errors: readonly Error[]) {
    const texts = errors.map((error, i) => `; error #${i}: ${error.message}\n`)
    super(`client: etcd cluster is unavailable or misconfigured${texts.join('')}`)
    this.errors = errors
  }

  get detail(): string {
    return this.errors.map((error, i) => `error #${i}: ${error.message}\n`).join('')
  }
}

export class NoEndpointsError extends Error {
  override readonly name = 'NoEndpointsError'

  constructor() {
    super('client: no endpoints available')
  }
}

const REDIRECTS_MAX = 10

export class Client {
  readonly #options: ClientOptions
  /** In the order in which to try them. One that fails goes to the end. */
  #endpoints: readonly HttpUrl[]

  /** @throws Error if an endpoint is not a valid URL */
  constructor(options: ClientOptions) {
    this.#options = options
    this.#endpoints = shuffled(options.endpoints.map(parseUrl))
  }

  get endpoints(): string[] {
    return this.#endpoints.map(urlText)
  }

  /** Replaces the endpoints with the members' client URLs, unless they are the same set. @throws NoEndpointsError */
  setEndpoints(clientUrls: readonly string[]): void {
    const urls = clientUrls.map(parseUrl)
    if (urls.length === 0) throw new NoEndpointsError()
    const setOf = (some: readonly HttpUrl[]): string => some.map(urlText).toSorted().join()
    if (setOf(urls) !== setOf(this.#endpoints)) this.#endpoints = shuffled(urls)
  }

  /**
   * Returns the first response with a status other than 5xx.
   *
   * @throws ClusterError if all endpoints fail, the abort reason of `signal`, or the endpoint's error if
   *   `action.once` is set
   */
  async do(action: Action, signal: AbortSignal): Promise<HttpResponse> {
    const errors: Error[] = []
    for (const endpoint of this.#endpoints) {
      try {
        return await this.#send(endpoint, action, signal)
      } catch (error) {
        if (signal.aborted || action.once === true) throw error
        errors.push(error as Error)
        this.#endpoints = this.#endpoints.toSorted((a, b) => Number(a === endpoint) - Number(b === endpoint))
      }
    }
    throw new ClusterError(errors)
  }

  /** Returns the response whatever its status. @throws Error with Go's message, or the abort reason */
  async get(url: string, signal: AbortSignal): Promise<HttpResponse> {
    const { transport } = this.#options
    const request = { method: 'GET', url: parseUrl(url) }
    try {
      return await roundTrip(request, { ...transport, headerTimeoutMs: undefined, signal })
    } catch (error) {
      signal.throwIfAborted()
      throw new Error(`Get "${url}": ${messageOf(error)}`, { cause: error })
    }
  }

  /** Follows redirects. @throws Error on a transport error or a 5xx status */
  async #send(endpoint: HttpUrl, action: Action, signal: AbortSignal): Promise<HttpResponse> {
    let request = this.#requestOf(endpoint, action)
    const { transport, headerTimeoutMs, onRequest } = this.#options
    for (let redirects = 0; redirects <= REDIRECTS_MAX; redirects++) {
      onRequest?.(request)
      const limits = {
        headerTimeoutMs: action.waits === true || headerTimeoutMs <= 0 ? undefined : headerTimeoutMs,
      }
      const response = await roundTrip(request, { ...transport, ...limits, signal })
      if (Math.floor(response.status / 100) !== 3) {
        checkServerError(endpoint, response.status)
        return response
      }
      const { location = '' } = response.headers
      if (location === '') throw new Error('location header not set')
      request = { ...request, url: parseLocation(location) }
    }
    throw new Error('client: too many redirects')
  }

  #requestOf(endpoint: HttpUrl, { method, path, query, form, json }: Action): HttpRequest {
    const { credentials } = this.#options
    const headers: Record<string, string> = {}
    if (credentials) {
      const text = Buffer.from(`${credentials.name}:${credentials.password}`).toString('base64')
      headers['Authorization'] = `Basic ${text}`
    }
    const url = below(endpoint, path, query)
    if (form !== undefined) {
      headers['Content-Type'] = 'application/x-www-form-urlencoded'
      return { method, url, headers, body: encodeForm(form) }
    }
    if (json === undefined) return { method, url, headers }
    headers['Content-Type'] = 'application/json'
    return { method, url, headers, body: JSON.stringify(json) }
  }
}

function checkServerError(endpoint: HttpUrl, status: number): void {
  if (status < 500) return
  const member = `client: etcd member ${urlText(endpoint)}`
  if (status === 500 || status === 503) throw new Error(`${member} has no leader`)
  throw new Error(`${member} returns server error [${STATUS_TEXTS[status] ?? ''}]`)
}

const STATUS_TEXTS: Readonly<Record<number, string>> = {
  501: 'Not Implemented',
  502: 'Bad Gateway',
  504: 'Gateway Timeout',
  505: 'HTTP Version Not Supported',
}

function parseLocation(location: string): HttpUrl {
  try {
    return parseUrl(location)
  } catch (error) {
    throw new Error(`location header not valid URL: ${location}`, { cause: error })
  }
}

export function isConnectionError(error: unknown): boolean {
  if (error instanceof ClusterError) return error.errors.every(isConnectionError)
  return error instanceof DeadlineError || (error instanceof TransportError && error.isConnection)
}

function shuffled<Item>(items: readonly Item[]): Item[] {
  const out = [...items]
  for (let i = out.length - 1; i > 0; i--) {
    const j = Math.floor(Math.random() * (i + 1))
    ;[out[i], out[j]] = [out[j]!, out[i]!]
  }
  return out
}
