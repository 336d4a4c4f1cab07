/**
 * The v3 API as JSON over HTTP, compatible with the gateway of etcd 3.7. Errors also have the fields of 3.5.
 *
 *     POST /v3/...   body: one request, or for a stream a sequence of JSON values
 *                    200: the response, or for a stream one {"result":...} line per response,
 *                         followed by {"error":...} if it fails
 *     GET /v3/...    WebSocket: each client message holds any number of requests
 *                    101: one message per response
 *
 * Calls go to the same service table as gRPC calls, with the HTTP headers as metadata.
 */
import type { IncomingMessage } from 'node:http'
import {
  JsonError,
  JsonReader,
  type ServiceMethod,
  UNARY_SUBPROTOCOL,
  encodeInSteps,
  fromJsonInSteps,
  gatewayMethods,
} from '@etcd-ts/api'
import { Code, type ServiceTable, type Status } from '@etcd-ts/grpc'
import { type Barrier, type Clock, Scheduler, type Task, systemClock } from '@etcd-ts/platform'
import type { GrpcMetrics } from '../../common/metrics/index.ts'
import { Conversions } from '../rpc/conversions.ts'
import { classOf } from '../rpc/method-table.ts'
import { CALLER_GONE } from '../rpc/respond.ts'
import { Slots } from '../../common/slots.ts'
import { targetOf } from './responses.ts'
import type { Exchange, ExchangeLimits } from './exchange.ts'
import { GatewayCall } from './gateway-call.ts'
import { InvalidHeaderError, metadataOf, timeoutOf } from './json-metadata.ts'
import { errorEnding } from './json-status.ts'
import { GatewayWebSockets, subprotocolOf } from './websocket-exchange.ts'
import { HttpExchange } from './http-exchange.ts'
import type { HttpRequest, StreamedRequest, StreamedResponse } from './messages.ts'
import { parseTarget, redirect } from './target.ts'

export interface GatewayOptions {
  /** Limit on concurrent calls across all clients. Further calls are queued. */
  readonly maxConcurrentCalls: number
  /** Maximum size of a request in protobuf encoding. Default: 2 MiB, the limit of etcd's default configuration. */
  readonly maxRequestMessageBytes?: number
  /** See `ExchangeLimits`. Default: 60,000. */
  readonly stallTimeoutMs?: number
  readonly barrier: Barrier
  readonly clock?: Clock
  /** Converts large messages to JSON. Default: a new scheduler. */
  readonly scheduler?: Scheduler
  readonly metrics?: GrpcMetrics
  /** Whether the gateway has listeners of its own, apart from those of gRPC. Default: false. */
  readonly hasOwnListeners?: boolean
}

const REQUEST_MESSAGE_BYTES_MAX_DEFAULT = 2 * 1024 * 1024
/** Allowed expansion from protobuf to JSON, for base64, field names and whitespace. */
const JSON_BYTES_PER_BYTE = 4
/** The values of a JSON request are limited to one per this many bytes of the protobuf limit. Real ones take more. */
const BYTES_PER_VALUE = 4

/** A stream lets the event loop continue after this many requests. One read can hold tens of thousands. */
const REQUESTS_PER_TURN = 256
/** A longer request counts as several. */
const REQUEST_LENGTH = 512

const STALL_TIMEOUT_MS_DEFAULT = 60_000

const PREFIX = '/v3/'
/** The prefix used by clients of etcd 3.3. */
const OLD_PREFIX = '/v3beta/'

const FORM_TYPE = 'application/x-www-form-urlencoded'

const NOT_FOUND: Status = { code: Code.NotFound, message: 'Not Found' }
const NOT_ALLOWED: Status = { code: Code.Unimplemented, message: 'Method Not Allowed' }

export class JsonGateway {
  readonly #services: ServiceTable
  readonly #serviceNames: ReadonlySet<string>
  readonly #messageBytesMax: number
  readonly #limits: ExchangeLimits
  readonly #slots: Slots
  readonly #clock: Clock
  readonly #barrier: Barrier
  readonly #scheduler: Scheduler
  readonly #conversions: Conversions
  readonly #metrics: GrpcMetrics | undefined
  readonly #webSockets: GatewayWebSockets
  readonly #hasOwnListeners: boolean

  constructor(services: ServiceTable, options: GatewayOptions) {
    this.#services = services
    this.#serviceNames = new Set(Array.from(services.keys(), serviceOf))
    this.#messageBytesMax = options.maxRequestMessageBytes ?? REQUEST_MESSAGE_BYTES_MAX_DEFAULT
    this.#limits = {
      requestBytesMax: this.#messageBytesMax * JSON_BYTES_PER_BYTE,
      stallTimeoutMs: options.stallTimeoutMs ?? STALL_TIMEOUT_MS_DEFAULT,
    }
    this.#slots = new Slots(options.maxConcurrentCalls)
    this.#barrier = options.barrier
    this.#clock = options.clock ?? systemClock
    this.#scheduler = options.scheduler ?? new Scheduler(this.#clock)
    this.#conversions = new Conversions(this.#scheduler)
    this.#metrics = options.metrics
    this.#hasOwnListeners = options.hasOwnListeners ?? false
    this.#webSockets = new GatewayWebSockets(this.#limits, options.barrier)
  }

  /** @returns false, leaving the request untouched, if the path is not a gateway path */
  handle(request: StreamedRequest, response: StreamedResponse): boolean {
    const path = gatewayPathOf(request)
    if (path === undefined) return redirectsToPrefix(request, response)
    const method = gatewayMethods.get(path)
    if (method === undefined) sendStatus(response, NOT_FOUND)
    else if (request.method === 'GET' && request.url?.endsWith(`?${UNARY_SUBPROTOCOL}`) === true) {
      response.writeHead(204, { 'Cache-Control': 'no-store' })
      response.end()
    } else if (httpMethodOf(request) !== 'POST') sendStatus(response, NOT_ALLOWED)
    else this.#call(method, new HttpExchange(request, response, this.#limits, this.#hasOwnListeners))
    return true
  }

  /** Whether the gateway serves this WebSocket handshake. */
  canUpgrade(request: IncomingMessage): boolean {
    const path = gatewayPathOf(request)
    if (path === undefined) return false
    const method = gatewayMethods.get(path)
    const isUnary = method?.clientStreaming === false && !method.serverStreaming
    return isUnary || subprotocolOf(request.headers) !== UNARY_SUBPROTOCOL
  }

  /** @param head bytes that were read from the connection after the request headers */
  upgrade(request: IncomingMessage, head: Buffer): void {
    const method = gatewayMethods.get(gatewayPathOf(request)!)
    this.#webSockets.accept(request, head, (exchange) => {
      if (method === undefined) exchange.end(errorEnding(NOT_FOUND))
      else this.#call(method, exchange)
    })
  }

  /** Terminates the WebSockets. Closing the HTTP server does not, because it no longer tracks upgraded connections. */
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
        memory: exchange.head.memory,
        timeoutMs,
        clock: this.#clock,
        barrier: this.#barrier,
        scheduler: this.#scheduler,
        metrics: this.#metrics,
      }
      gatewayCall = new GatewayCall(method, exchange, options)
    } catch (error) {
      if (!(error instanceof InvalidHeaderError)) throw error
      exchange.end(errorEnding(error))
      return
    }
    const { memory } = exchange.head
    memory?.account.budget.contention.requested(memory.account, this.#clock.monotonicMs())
    if (classOf(method.path) === 'spared') memory?.spare()
    if (method.clientStreaming) this.#streamRequests(method, exchange, gatewayCall)
    else this.#readRequest(method, exchange, gatewayCall)
  }

  #readRequest(method: ServiceMethod, exchange: Exchange, gatewayCall: GatewayCall): void {
    exchange.readOne((text) => {
      if (text === undefined) {
        this.#rejectBody(exchange, gatewayCall)
        return
      }
      if (gatewayCall.call.ended) return
      this.#convert(method, text, gatewayCall, (message) => this.#admit(message, exchange, gatewayCall))
    })
  }

  #admit(message: Uint8Array | JsonError, { head }: Exchange, gatewayCall: GatewayCall): void {
    if (message instanceof JsonError) {
      gatewayCall.reject({ code: Code.InvalidArgument, message: message.message })
      return
    }
    gatewayCall.request = message
    const writes = classOf(gatewayCall.call.path) === 'write' ? head.memory?.account.writes : undefined
    if (writes === undefined) this.#start(gatewayCall)
    else gatewayCall.whenAdmitted(writes, () => this.#start(gatewayCall))
  }

  /** Converts a request to protobuf, and calls `take` unless the call ends first. @returns false if that happens later */
  #convert(
    method: ServiceMethod,
    text: string,
    gatewayCall: GatewayCall,
    take: (message: Uint8Array | JsonError) => void,
  ): boolean {
    const { call } = gatewayCall
    const valuesMax = this.#messageBytesMax / BYTES_PER_VALUE
    const result = this.#conversions.run(
      call,
      () => encode(method, text, valuesMax),
      () => gatewayCall.signal,
    )
    if (!(result instanceof Promise)) {
      take(result)
      return true
    }
    const taken = result.then(
      (message) => call.ended || take(message),
      (error: unknown) => {
        if (error !== CALLER_GONE) throw error
      },
    )
    this.#barrier.watch(taken, () => gatewayCall.onBroken())
    return false
  }

  /** The call starts when its first request arrives, or when an empty body ends. */
  #streamRequests(method: ServiceMethod, exchange: Exchange, gatewayCall: GatewayCall): void {
    const { call } = gatewayCall
    let started = false
    let hasFailed = false
    /** The length of the request that is being converted in steps. */
    let converting = 0
    let turnLeft = REQUESTS_PER_TURN
    const nextTurn = (): void => {
      turnLeft = REQUESTS_PER_TURN
      this.#barrier.run(
        () => exchange.resume(),
        () => gatewayCall.onBroken(),
      )
    }
    const begin = (): void => {
      if (started) return
      started = true
      this.#start(gatewayCall)
    }
    // The requests before the bad one still get their responses. If the first one is bad, the call never starts.
    const fail = (reject: () => void): void => {
      hasFailed = true
      if (started) call.halfClose()
      else reject()
    }
    const take = (message: Uint8Array | JsonError): void => {
      if (message instanceof JsonError)
        fail(() => gatewayCall.reject({ code: Code.Unknown, message: message.message }))
      else {
        const fits = message.length <= this.#messageBytesMax
        // Deliver before starting: the service may read the next message synchronously when it starts.
        if (fits) call.deliver(message)
        begin()
        if (!fits) call.fail(this.#tooLarge(message.length))
      }
      if (converting === 0) return
      call.hold(-converting)
      converting = 0
      exchange.resume()
    }
    exchange.readAll({
      get paused() {
        return !this.ended && (turnLeft <= 0 || converting > 0 || (started && call.paused))
      },
      get ended() {
        return hasFailed || call.ended
      },
      onValue: (text) => {
        turnLeft -= Math.ceil(text.length / REQUEST_LENGTH)
        if (turnLeft <= 0) this.#clock.soon(nextTurn)
        if (this.#convert(method, text, gatewayCall, take)) return
        converting = text.length
        call.hold(converting)
      },
      onEnd: () => {
        call.halfClose()
        begin()
      },
      onTooLarge: () => fail(() => this.#rejectBody(exchange, gatewayCall)),
    })
  }

  /** Hands the call to its service once a slot is free. */
  #start(gatewayCall: GatewayCall): void {
    // The budget stops counting a call that has ended, so it must leave the queue.
    const gone = this.#slots.isFull ? new AbortController() : undefined
    if (gone !== undefined) {
      if (gatewayCall.call.ended) return
      gatewayCall.whenDone(() => gone.abort(CALLER_GONE))
    }
    const served = this.#slots
      .run(() => this.#serve(gatewayCall), gone?.signal)
      .catch((error: unknown) => {
        if (error !== CALLER_GONE) throw error
      })
    this.#barrier.watch(served, () => gatewayCall.onBroken())
  }

  /** Resolves when the call is done. */
  #serve(gatewayCall: GatewayCall): Promise<void> {
    const { call } = gatewayCall
    if (call.expireIfDue()) return Promise.resolve()
    const done = new Promise<void>((resolve) => gatewayCall.whenDone(resolve))
    gatewayCall.begin()
    const message = gatewayCall.request
    gatewayCall.request = undefined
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
    return done
  }

  /** Rejects an oversized body, and closes the connection instead of reading the rest. */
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

/** Rejects a request that is no call. */
function sendStatus(response: StreamedResponse, error: Status): void {
  const { status, body } = errorEnding(error)
  response.statusCode = status
  response.setHeader('Content-Type', 'application/json')
  response.end(body)
}

/** Encodes the first JSON value of `text`, or an empty request if there is none. Anything after that value is ignored. */
function* encode({ request }: ServiceMethod, text: string, valuesMax: number): Task<Uint8Array | JsonError> {
  try {
    const value = yield* new JsonReader(text).nextInSteps(valuesMax)
    return yield* encodeInSteps(request, yield* fromJsonInSteps(request, value ?? null))
  } catch (error) {
    if (error instanceof JsonError) return error
    throw error
  }
}

/** Extracts `package.Service` from `/package.Service/Method`. */
function serviceOf(path: string): string {
  return path.slice(1, path.lastIndexOf('/'))
}

/** The path with `/v3beta/` normalized to `/v3/`; undefined if it is not a gateway path. */
function gatewayPathOf(request: HttpRequest): string | undefined {
  const path = pathOf(request)
  if (path.startsWith(OLD_PREFIX)) return PREFIX + path.slice(OLD_PREFIX.length)
  return path.startsWith(PREFIX) ? path : undefined
}

/** Redirects `/v3` to `/v3/`, as etcd does. @returns whether it did */
function redirectsToPrefix(request: HttpRequest, response: StreamedResponse): boolean {
  const target = parseTarget(request.url ?? '/')
  if (target === undefined || `${target.path}/` !== PREFIX) return false
  redirect(request, response, { path: PREFIX, query: target.query })
  return true
}

/** The percent-decoded path. It is not cleaned, so `//v3/kv/put` does not match a gateway path. */
function pathOf(request: HttpRequest): string {
  const target = request.url ?? '/'
  if (!target.startsWith('/')) return targetOf(request).pathname
  const query = target.search(/[?#]/)
  const path = query < 0 ? target : target.slice(0, query)
  if (!path.includes('%')) return path
  try {
    return decodeURIComponent(path)
  } catch {
    return path // invalid UTF-8 matches no route
  }
}

/** The request method. A form POST may override it with `X-HTTP-Method-Override`. */
function httpMethodOf(request: HttpRequest): string {
  const override = request.headers['x-http-method-override']
  const isForm = request.method === 'POST' && request.headers['content-type'] === FORM_TYPE
  return isForm && typeof override === 'string' && override !== ''
    ? override.toUpperCase()
    : (request.method ?? '')
}
