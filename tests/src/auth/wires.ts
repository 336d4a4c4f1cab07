// A common interface for calling any RPC over gRPC or through the JSON gateway.
import { once } from 'node:events'
import * as http from 'node:http'
import * as https from 'node:https'
import { createInterface } from 'node:readline'
import { type ServiceMethod, formatJson, gatewayMethods, parseJson } from '@etcd-ts/api'
import { type Scope, freeAfter } from '@etcd-ts/testkit'
import { Client, Metadata, credentials } from '@grpc/grpc-js'
import { WebSocket } from 'ws'

/** A client listener. */
export interface Address {
  /** `host:port`. */
  readonly endpoint: string
  readonly tls?: { readonly ca: Buffer; readonly cert: Buffer; readonly key: Buffer } | undefined
}

export interface Outcome {
  readonly responses: readonly unknown[]
  /** The gRPC code and message, separated by a space; empty on success. */
  readonly error: string
}

export interface WireOptions {
  readonly token?: string | undefined
  /** Closes a stream after this many responses. By default, waits for it to end. */
  readonly count?: number | undefined
}

/** Sends one request, and collects the responses. */
export interface Wire {
  readonly name: string
  has(method: ServiceMethod): boolean
  call(method: ServiceMethod, request: object, options?: WireOptions): Promise<Outcome>
}

export function grpcWire(scope: Scope, { endpoint, tls }: Address): Wire {
  const security = tls ? credentials.createSsl(tls.ca, tls.key, tls.cert) : credentials.createInsecure()
  const client = new Client(endpoint, security, {
    'grpc.max_receive_message_length': -1,
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_http_proxy': 0,
    ...(tls && { 'grpc.ssl_target_name_override': 'localhost' }),
  })
  freeAfter(scope, () => client.close())
  const call: Wire['call'] = async (method, request, { token, count } = {}) => {
    const metadata = new Metadata()
    if (token !== undefined) metadata.set('token', token)
    const stream = client.makeBidiStreamRequest(
      method.path,
      (message: object) => Buffer.from(method.request.encode(message)),
      (bytes): unknown => method.response.decode(bytes),
      metadata,
    )
    stream.end(request)
    const responses: unknown[] = []
    try {
      for await (const response of stream) if (responses.push(response) === count) break
      return { responses, error: '' }
    } catch (error) {
      const { code, details } = error as { code: number; details: string }
      return { responses, error: `${code} ${details}` }
    } finally {
      stream.on('error', () => undefined).cancel()
    }
  }
  return { name: 'gRPC', has: () => true, call }
}

const gatewayPaths = new Map([...gatewayMethods].map(([path, method]) => [method.path, path]))
const isInGateway = ({ path }: ServiceMethod): boolean => gatewayPaths.has(path)

export interface HttpOptions {
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string
}

export type SendHttp = (method: string, path: string, options?: HttpOptions) => Promise<http.IncomingMessage>

/** Sends HTTP/1.1 requests over persistent connections. */
export function httpSender(scope: Scope, { endpoint, tls }: Address): SendHttp {
  const agent = tls ? new https.Agent({ keepAlive: true, ...tls }) : new http.Agent({ keepAlive: true })
  freeAfter(scope, () => agent.destroy())
  return async (method, path, { headers = {}, body = '' } = {}) => {
    const url = `${tls ? 'https' : 'http'}://${endpoint}${path}`
    const request = (tls ? https : http).request(url, { method, headers, agent }).end(body)
    return ((await once(request, 'response')) as [http.IncomingMessage])[0]
  }
}

export function jsonWire(scope: Scope, address: Address): Wire {
  const send = httpSender(scope, address)
  const call: Wire['call'] = async (method, request, { token, count } = {}) => {
    const headers = token === undefined ? {} : { authorization: token }
    const input = await send('POST', gatewayPaths.get(method.path)!, {
      headers,
      body: jsonOf(method, request),
    })
    const lines: string[] = []
    const reader = createInterface({ input })
    reader.on('error', () => undefined) // expected when the stream is abandoned
    for await (const line of reader) if (lines.push(line) === count) break
    if (!input.complete) input.destroy()
    return outcomeOf(method, lines)
  }
  return { name: 'JSON', has: isInGateway, call }
}

export function webSocketWire({ endpoint, tls }: Address): Wire {
  const call: Wire['call'] = async (method, request, { token, count } = {}) => {
    const url = `${tls ? 'wss' : 'ws'}://${endpoint}${gatewayPaths.get(method.path)!}`
    const webSocket = new WebSocket(url, token === undefined ? [] : ['Bearer', token], { ...tls })
    const lines: string[] = []
    webSocket.on('open', () => webSocket.send(jsonOf(method, request)))
    webSocket.on('message', (data) => {
      if (lines.push((data as Buffer).toString()) === count) webSocket.close()
    })
    await once(webSocket, 'close')
    return outcomeOf(method, lines.slice(0, count))
  }
  return { name: 'WebSocket', has: isInGateway, call }
}

export function jsonOf({ request: codec }: ServiceMethod, request: object): string {
  return formatJson(codec.toJson(codec.create(request)))
}

interface GatewayMessage {
  readonly result?: unknown
  readonly error?: string | { readonly grpc_code: number; readonly message: string }
  readonly code?: number
}

function outcomeOf(method: ServiceMethod, lines: readonly string[]): Outcome {
  const responses: unknown[] = []
  for (const line of lines) {
    const message = JSON.parse(line) as GatewayMessage
    const { error, code, result } = message
    if (typeof error === 'string') return { responses, error: `${code} ${error}` }
    if (error !== undefined) return { responses, error: `${error.grpc_code} ${error.message}` }
    responses.push(
      method.response.fromJson(parseJson(method.serverStreaming ? JSON.stringify(result) : line)),
    )
  }
  return { responses, error: '' }
}
