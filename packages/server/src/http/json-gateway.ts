/**
 * The v3 API as JSON over HTTP, as the gateway of etcd 3.5 gives it.
 *
 *     POST /v3/...  body: the request as JSON,        200: the answer as JSON,
 *                   or a stream of requests:          or a stream of answers: a line {"result":...} for
 *                   JSON values one after another     each, and {"error":...} at the end of one that failed
 *     GET /v3/...   messages: the same requests,      101: a message for each answer
 *      (WebSocket)  any number in each
 *
 * Every call goes to the service table that gRPC calls go to, with the headers as its metadata.
 */
import type { IncomingMessage } from 'node:http'
import { JsonError, type JsonValue, type ServiceMethod, errorTable, gatewayMethods } from '@etcd-ts/api'
import { Code, type ServiceTable, type Status } from '@etcd-ts/grpc'
import { type Clock, Scheduler, systemClock } from '@etcd-ts/platform'
import type { GrpcMetrics } from '../metrics/index.ts'
import { sendError, targetOf } from './responses.ts'
import { CallSlots } from './call-slots.ts'
import type { Exchange, ExchangeLimits } from './exchange.ts'
import { GatewayCall } from './gateway-call.ts'
import { firstValue } from './json-body.ts'
import { InvalidHeaderError, metadataOf, timeoutOf } from './json-metadata.ts'
import { errorEnding } from './json-status.ts'
import { GatewayWebSockets } from './websocket-exchange.ts'
import { HttpExchange } from './http-exchange.ts'
import type { HttpRequest, StreamedRequest, StreamedResponse } from './messages.ts'
import { parseTarget, redirect } from './target.ts'
import { isWebSocketUpgrade } from './upgrade.ts'

export interface GatewayOptions {
  /** Calls of all clients together that run at once; others wait their turn. */
  readonly maxConcurrentCalls: number
  /** Largest request in its encoded form; by default what etcd's defaults come to. */
  readonly maxRequestMessageBytes?: number
  /** Default: 60,000. */
  readonly stallTimeoutMs?: number
  readonly clock?: Clock
  /** Turns large messages into JSON. Default: one of its own */
  readonly scheduler?: Scheduler
  /** Counts the calls. */
  readonly metrics?: GrpcMetrics
}

const REQUEST_MESSAGE_BYTES_MAX_DEFAULT = 2 * 1024 * 1024
/** What one byte of a message may take in JSON, with base64, names and white space. */
const JSON_BYTES_PER_BYTE = 4
/** Calls that wait their turn; more are refused. */
const CALLS_WAITING_MAX = 10_000

/** A client that takes nothing of what waits for it is cut off after this time. */
const STALL_TIMEOUT_MS_DEFAULT = 60_000

const PREFIX = '/v3/'
/** The prefix of etcd 3.3, whose clients are still served. */
const OLD_PREFIX = '/v3beta/'

const FORM_TYPE = 'application/x-www-form-urlencoded'

/** Answers `/v3/...`. */
export class JsonGateway {
  readonly #services: ServiceTable
  readonly #serviceNames: ReadonlySet<string>
  readonly #messageBytesMax: number
  readonly #limits: ExchangeLimits
  readonly #slots: CallSlots
  readonly #clock: Clock
  readonly #scheduler: Scheduler
  readonly #metrics: GrpcMetrics | undefined
  readonly #webSockets: GatewayWebSockets

  constructor(services: ServiceTable, options: GatewayOptions) {
    this.#services = services
    this.#serviceNames = new Set(Array.from(services.keys(), serviceOf))
    this.#messageBytesMax = options.maxRequestMessageBytes ?? REQUEST_MESSAGE_BYTES_MAX_DEFAULT
    this.#limits = {
      requestBytesMax: this.#messageBytesMax * JSON_BYTES_PER_BYTE,
      stallTimeoutMs: options.stallTimeoutMs ?? STALL_TIMEOUT_MS_DEFAULT,
    }
    this.#slots = new CallSlots(options.maxConcurrentCalls, CALLS_WAITING_MAX)
    this.#clock = options.clock ?? systemClock
    this.#scheduler = options.scheduler ?? new Scheduler(this.#clock)
    this.#metrics = options.metrics
    this.#webSockets = new GatewayWebSockets(this.#limits)
  }

  /** @returns false, with the request untouched, when its path is not the gateway's */
  handle(request: StreamedRequest, response: StreamedResponse): boolean {
    const path = gatewayPathOf(request)
    if (path === undefined) return redirectsToPrefix(request, response)
    const method = gatewayMethods.get(path)
    if (method === undefined) sendError(response, 404, 'Not Found')
    else if (httpMethodOf(request) !== 'POST') sendError(response, 405, 'Method Not Allowed')
    else this.#call(method, new HttpExchange(request, response, this.#limits))
    return true
  }

  /**
   * Makes a WebSocket of the connection of a request that asks for one.
   *
   * @param head what has been read of the connection after the request's headers
   * @returns false, with the request untouched, when it is not the gateway's
   */
  upgrade(request: IncomingMessage, head: Buffer): boolean {
    const path = gatewayPathOf(request)
    if (path === undefined || !isWebSocketUpgrade(request)) return false
    this.#webSockets.accept(request, head, (exchange) => {
      const method = gatewayMethods.get(path)
      if (method === undefined) exchange.end({ status: 404, body: 'Not Found' })
      else this.#call(method, exchange)
    })
    return true
  }

  /** Cuts off the WebSockets, which no HTTP server knows any more. */
  close(): void {
    this.#webSockets.close()
  }

  #call(method: ServiceMethod, exchange: Exchange): void {
    let gatewayCall: GatewayCall
    try {
      const timeoutMs = timeoutOf(exchange.head)
      const metadata = metadataOf(exchange.head)
      const options = {
        metadata,
        timeoutMs,
        clock: this.#clock,
        scheduler: this.#scheduler,
        metrics: this.#metrics,
      }
      gatewayCall = new GatewayCall(method, exchange, options)
    } catch (error) {
      if (!(error instanceof InvalidHeaderError)) throw error
      exchange.end(errorEnding(error))
      return
    }
    if (method.clientStreaming) this.#streamRequests(method, exchange, gatewayCall)
    else this.#readRequest(method, exchange, gatewayCall)
  }

  #readRequest(method: ServiceMethod, exchange: Exchange, gatewayCall: GatewayCall): void {
    exchange.readOne((text) => {
      if (text === undefined) {
        this.#rejectBody(exchange, gatewayCall)
        return
      }
      let message: Uint8Array
      try {
        message = encode(method, firstValue(text))
      } catch (error) {
        if (!(error instanceof JsonError)) throw error
        gatewayCall.reject({ code: Code.InvalidArgument, message: error.message })
        return
      }
      this.#start(gatewayCall, message)
    })
  }

  /** A stream begins with its first message, or with the end of a body that has none. */
  #streamRequests(method: ServiceMethod, exchange: Exchange, gatewayCall: GatewayCall): void {
    const { call } = gatewayCall
    let started = false
    const begin = (): void => {
      if (started) return
      started = true
      this.#start(gatewayCall, undefined)
    }
    exchange.readAll({
      get paused() {
        return started && call.paused
      },
      get ended() {
        return call.ended
      },
      onValue: (value) => {
        const message = encode(method, value)
        const fits = message.length <= this.#messageBytesMax
        // Before the call begins, since whoever begins it may ask for the next message at once.
        if (fits) call.deliver(message)
        begin()
        if (!fits) call.fail(this.#tooLarge(message.length))
      },
      onEnd: () => {
        call.halfClose()
        begin()
      },
      onError: (error) => {
        // What came before it is answered; a stream that begins with it is not one.
        if (started) call.halfClose()
        else if (error === undefined) this.#rejectBody(exchange, gatewayCall)
        else gatewayCall.reject({ code: Code.Unknown, message: error.message })
      },
    })
  }

  /** Hands the call to its service when it is its turn, with the one message that it has or without any. */
  #start(gatewayCall: GatewayCall, message: Uint8Array | undefined): void {
    const { call } = gatewayCall
    const taken = this.#slots.take(() => {
      if (call.expireIfDue()) {
        this.#slots.release()
        return
      }
      gatewayCall.onDone = () => this.#slots.release()
      gatewayCall.begin()
      const method = this.#services.get(call.path)
      if (method === undefined)
        call.fail({ code: Code.Unimplemented, message: this.#explainMissing(call.path) })
      else if (message === undefined) {
        if (method.kind === 'stream') call.startStream(method)
      } else if (message.length > this.#messageBytesMax) call.fail(this.#tooLarge(message.length))
      else if (method.kind === 'unary') call.startUnary(method, message)
      else {
        call.startStream(method)
        call.deliver(message)
        call.halfClose()
      }
    })
    if (!taken) gatewayCall.reject({ code: Code.ResourceExhausted, message: errorTable.tooManyRequests.text })
  }

  /** Refuses a body that is too long for any request; what the client still sends of it is not waited for. */
  #rejectBody({ head }: Exchange, gatewayCall: GatewayCall): void {
    gatewayCall.reject(
      this.#tooLarge(Number(head.headers['content-length'] ?? this.#limits.requestBytesMax + 1)),
      true,
    )
  }

  #tooLarge(bytes: number): Status {
    return {
      code: Code.ResourceExhausted,
      message: `grpc: received message larger than max (${bytes} vs. ${this.#messageBytesMax})`,
    }
  }

  #explainMissing(path: string): string {
    const service = serviceOf(path)
    if (!this.#serviceNames.has(service)) return `unknown service ${service}`
    return `unknown method ${path.slice(service.length + 2)} for service ${service}`
  }
}

function encode(method: ServiceMethod, value: JsonValue): Uint8Array {
  return method.request.encode(method.request.fromJson(value))
}

/** `package.Service` of `/package.Service/Method`. */
function serviceOf(path: string): string {
  return path.slice(1, path.lastIndexOf('/'))
}

/** The path of a request for the gateway, as of today; undefined for others. */
function gatewayPathOf(request: HttpRequest): string | undefined {
  const path = pathOf(request)
  if (path.startsWith(OLD_PREFIX)) return PREFIX + path.slice(OLD_PREFIX.length)
  return path.startsWith(PREFIX) ? path : undefined
}

/** Sends a request for `/v3` on to `/v3/`, like etcd. @returns whether it did */
function redirectsToPrefix(request: HttpRequest, response: StreamedResponse): boolean {
  const target = parseTarget(request.url ?? '/')
  if (target === undefined || `${target.path}/` !== PREFIX) return false
  redirect(request, response, { path: PREFIX, query: target.query })
  return true
}

/** The decoded path of the request target, which is not cleaned: `//v3/kv/put` is another path. */
function pathOf(request: HttpRequest): string {
  const target = request.url ?? '/'
  if (!target.startsWith('/')) return targetOf(request).pathname
  const query = target.search(/[?#]/)
  const path = query < 0 ? target : target.slice(0, query)
  if (!path.includes('%')) return path
  try {
    return decodeURIComponent(path)
  } catch {
    return path // not UTF-8, so no path of ours
  }
}

/** The method, which a form may override: that is how some browsers' scripts did what forms cannot. */
function httpMethodOf(request: HttpRequest): string {
  const override = request.headers['x-http-method-override']
  const isForm = request.method === 'POST' && request.headers['content-type'] === FORM_TYPE
  return isForm && typeof override === 'string' && override !== ''
    ? override.toUpperCase()
    : (request.method ?? '')
}
