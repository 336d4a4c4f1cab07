import { createServer, type AddressInfo, type Server, type Socket } from 'node:net'
import type { TestContext } from 'node:test'
import { errorTable, type ErrorReason } from '@etcd-ts/api'
import { GrpcServer, type Method, type StreamCall, type UnaryCall } from '@etcd-ts/grpc'
import { TIMER_MS_MAX } from '@etcd-ts/platform/clock'

export type Handler = (call: UnaryCall, request: Uint8Array) => void
export type StreamHandler = (call: StreamCall) => void

/** A gRPC server whose responses the test scripts. */
export class StubMember {
  readonly #server: Server
  readonly #services = new Map<string, Method>()
  #grpc: GrpcServer
  readonly #sockets = new Set<Socket>()
  #holdsConnections = false

  private constructor(
    handlers: Readonly<Record<string, Handler>>,
    streams: Readonly<Record<string, StreamHandler>>,
  ) {
    const services = this.#services
    for (const [path, handle] of Object.entries(handlers)) services.set(path, { kind: 'unary', handle })
    for (const [path, handle] of Object.entries(streams)) services.set(path, { kind: 'stream', handle })
    this.#grpc = new GrpcServer({ services })
    this.#server = createServer((socket) => {
      this.#sockets.add(socket)
      if (this.#holdsConnections) socket.on('error', () => undefined).unref()
      else this.#grpc.handle(socket)
    })
  }

  /** @param handlers keyed by method path, like `streams` */
  static async start(
    t: TestContext,
    handlers: Readonly<Record<string, Handler>>,
    streams: Readonly<Record<string, StreamHandler>> = {},
  ): Promise<StubMember> {
    const member = new StubMember(handlers, streams)
    await new Promise<void>((resolve) => {
      member.#server.listen(0, '127.0.0.1', resolve)
    })
    t.after(async () => {
      member.#server.close()
      await member.#grpc.close(0)
    })
    return member
  }

  get endpoint(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** Sends GOAWAY. Open streams stay on their connections for as long as the client likes, but new calls need another. */
  drainConnections(): void {
    void this.#grpc.close(TIMER_MS_MAX)
    this.#grpc = new GrpcServer({ services: this.#services })
  }

  /** From now on, new connections are accepted but get no response. */
  holdConnections(): void {
    this.#holdsConnections = true
  }

  /** Destroys all connections but keeps accepting new ones. */
  breakConnections(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy()
    this.#sockets.clear()
  }
}

/** Fails a call with one of etcd's errors. */
export function failWith(call: UnaryCall, reason: ErrorReason): void {
  const { code, text } = errorTable[reason]
  call.fail({ code, message: text })
}
