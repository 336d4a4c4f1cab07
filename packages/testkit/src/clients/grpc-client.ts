import { readFileSync } from 'node:fs'
import { type AnyCodec, type Codec } from '@etcd-ts/api'
import { Client, Metadata, credentials } from '@grpc/grpc-js'
import { GrpcStream, type StreamingMethod } from './grpc-stream.ts'

/** A call that ended with a status other than OK. */
export class GrpcError extends Error {
  override readonly name = 'GrpcError'
  readonly code: number
  /** The status message as the server sent it. */
  readonly text: string

  constructor(code: number, text: string) {
    super(`gRPC status ${code}: ${text}`)
    this.code = code
    this.text = text
  }
}

/** A unary method as `@etcd-ts/api` describes it. */
export interface UnaryMethod<Request, RequestInit, Response, ResponseInit> {
  readonly path: string
  readonly request: Codec<Request, RequestInit>
  readonly response: Codec<Response, ResponseInit>
}

/** The paths of the PEM files for mutual TLS. */
export interface TlsFiles {
  readonly caFile: string
  readonly certFile: string
  readonly keyFile: string
}

export interface CallOptions {
  readonly metadata?: Readonly<Record<string, string>>
  /** Default: 20,000. */
  readonly timeoutMs?: number
  readonly signal?: AbortSignal
}

/**
 * A gRPC client for servers under test. It uses @grpc/grpc-js, which shares no code with our transport. It never
 * retries, and has no message size limit of its own.
 */
export class GrpcClient {
  /** The auth token that is sent with every call, unless the call's metadata overrides it. */
  token: string | undefined
  readonly #client: Client

  /**
   * @param endpoint `host:port`
   * @param tls the server's certificate must be for `localhost`; default: plaintext
   */
  constructor(endpoint: string, tls?: TlsFiles) {
    const security =
      tls === undefined
        ? credentials.createInsecure()
        : credentials.createSsl(
            readFileSync(tls.caFile),
            readFileSync(tls.keyFile),
            readFileSync(tls.certFile),
          )
    this.#client = new Client(endpoint, security, {
      // Node does not accept an IP address as the server name.
      ...(tls && { 'grpc.ssl_target_name_override': 'localhost' }),
      'grpc.max_receive_message_length': -1,
      'grpc.max_send_message_length': -1,
      'grpc.enable_retries': 0,
      'grpc.use_local_subchannel_pool': 1,
      'grpc.initial_reconnect_backoff_ms': 20,
      'grpc.min_reconnect_backoff_ms': 20,
      'grpc.max_reconnect_backoff_ms': 100,
    })
  }

  /**
   * @returns the response message's bytes
   * @throws GrpcError
   */
  bytes(path: string, request: Uint8Array, options: CallOptions = {}): Promise<Uint8Array> {
    const metadata = this.#metadata(options)
    return new Promise((resolve, reject) => {
      const call = this.#client.makeUnaryRequest(
        path,
        (message: Uint8Array) => Buffer.from(message.buffer, message.byteOffset, message.length),
        (bytes: Buffer): Uint8Array => bytes,
        request,
        metadata,
        { deadline: Date.now() + (options.timeoutMs ?? 20_000) },
        (error, response) => {
          options.signal?.removeEventListener('abort', cancel)
          if (error === null && response !== undefined) resolve(response)
          else reject(new GrpcError(error?.code ?? 2, error?.details ?? 'no message'))
        },
      )
      const cancel = (): void => call.cancel()
      options.signal?.addEventListener('abort', cancel, { once: true })
      if (options.signal?.aborted) call.cancel()
    })
  }

  /** @throws GrpcError */
  async call<Request, RequestInit, Response, ResponseInit>(
    method: UnaryMethod<Request, RequestInit, Response, ResponseInit>,
    request: RequestInit,
    options: CallOptions = {},
  ): Promise<Response> {
    return method.response.decode(await this.bytes(method.path, method.request.encode(request), options))
  }

  /**
   * Opens a bidirectional stream.
   * @param receive called with each message, in order
   */
  open<Request, RequestInit, Response, ResponseInit>(
    method: StreamingMethod<Request, RequestInit, Response, ResponseInit>,
    receive: (response: Response) => void,
    options: Pick<CallOptions, 'metadata'> = {},
  ): GrpcStream<RequestInit, Response> {
    const call = this.#client.makeBidiStreamRequest(
      method.path,
      (request: RequestInit) => Buffer.from(method.request.encode(request)),
      (bytes: Buffer): Response => method.response.decode(bytes),
      this.#metadata(options),
    )
    return new GrpcStream(call, receive)
  }

  #metadata(options: Pick<CallOptions, 'metadata'>): Metadata {
    const metadata = new Metadata()
    if (this.token !== undefined) metadata.set('token', this.token)
    for (const [name, value] of Object.entries(options.metadata ?? {})) metadata.set(name, value)
    return metadata
  }

  /**
   * Sends one message, half-closes, and reads until the stream ends or times out.
   * @returns the status code (4 on timeout) and the received messages
   */
  stream(
    path: string,
    message: Uint8Array,
    timeoutMs: number,
  ): Promise<{ code: number; messages: Uint8Array[] }> {
    return new Promise((resolve) => {
      const messages: Uint8Array[] = []
      const call = this.#client.makeBidiStreamRequest(
        path,
        (bytes: Uint8Array) => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
        (bytes: Buffer): Uint8Array => bytes,
        new Metadata(),
        { deadline: Date.now() + timeoutMs },
      )
      call.on('data', (bytes: Uint8Array) => messages.push(bytes))
      // The 'status' event, which is always emitted, carries the same information.
      call.on('error', () => undefined)
      call.on('status', ({ code }) => resolve({ code, messages }))
      call.write(message)
      call.end()
    })
  }

  /** Resolves once connected. After a failed connection attempt, grpc-js rejects calls until it has reconnected. */
  connected(timeoutMs = 20_000): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#client.waitForReady(Date.now() + timeoutMs, (error) => {
        if (error === undefined) resolve()
        else reject(error)
      })
    })
  }

  close(): void {
    this.#client.close()
  }
}

/** An encoded message without its first field, which is the header in every etcd response. */
export function withoutHeader(codec: AnyCodec, message: Uint8Array): Uint8Array {
  if (codec.fields[0]?.name !== 'header' || message[0] !== 0x0a) return message
  let at = 1
  let length = 0
  for (let shift = 0; ; shift += 7) {
    const byte = message[at++] ?? 0
    length += (byte & 0x7f) << shift
    if (byte < 0x80) break
  }
  return message.subarray(at + length)
}
