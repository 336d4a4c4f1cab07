import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { type Scope, freeAfter } from '../base/scope.ts'
import { resetConnection } from './reset-connection.ts'

const EVERYTHING = { requests: Infinity, answers: Infinity }

/** From client to server, or from server to client. */
export type Direction = 'requests' | 'answers'

/** A TCP proxy between clients and a server, which can reset a connection after a chosen number of bytes. */
export class ClientLink {
  /** The number of connections that were reset at their byte limit. */
  cuts = 0
  /** The number of connections that were accepted. */
  connections = 0
  /** The byte limits of the next connection. */
  #passes: Readonly<Record<Direction, number>> = EVERYTHING
  readonly #sockets = new Set<Socket>()
  #isStalled = false
  #onConnection: (() => void) | undefined
  #unanswered: RegExp | undefined
  #port = 0

  private constructor() {}

  /** @param serverPort on this machine */
  static async start(scope: Scope, serverPort: number): Promise<ClientLink> {
    const link = new ClientLink()
    const proxy = createServer({ noDelay: true }, (client) => link.#join(client, serverPort))
    await new Promise<void>((resolve) => {
      proxy.listen(0, '127.0.0.1', resolve)
    })
    link.#port = (proxy.address() as AddressInfo).port
    freeAfter(scope, async () => {
      const closed = new Promise((resolve) => proxy.close(resolve))
      for (const socket of link.#sockets) socket.destroy()
      await closed
    })
    return link
  }

  /** `host:port` for clients. */
  get endpoint(): string {
    return `127.0.0.1:${this.#port}`
  }

  /** Resets the next connection once `bytes` have passed in `direction`. Later connections are not affected. */
  cutNextAfter(direction: Direction, bytes: number): void {
    this.#passes = { ...EVERYTHING, [direction]: bytes }
  }

  /** Passes on the next request that matches `pattern`, and from then on drops the answers on its connection. */
  dropAnswerTo(pattern: RegExp): void {
    this.#unanswered = pattern
  }

  /** Resets all open connections. */
  cut(): void {
    for (const socket of this.#sockets) resetConnection(socket)
  }

  /** Holds back all traffic, including that of new connections, like a network that fails silently. */
  stall(): void {
    this.#isStalled = true
    for (const socket of this.#sockets) socket.pause()
  }

  /** Calls `stall` when the next connection arrives, and resolves then. */
  stallAtNextConnection(): Promise<void> {
    return new Promise((resolve) => {
      this.#onConnection = () => {
        this.#onConnection = undefined
        this.stall()
        resolve()
      }
    })
  }

  /** Releases the traffic that `stall` has held back. */
  heal(): void {
    this.#isStalled = false
    for (const socket of this.#sockets) socket.resume()
  }

  #join(client: Socket, serverPort: number): void {
    this.connections++
    this.#onConnection?.()
    const server = connect({ port: serverPort, host: '127.0.0.1', noDelay: true })
    const reset = (): void => {
      if (client.destroyed) return
      this.cuts++
      resetConnection(client)
      resetConnection(server)
    }
    const { requests, answers } = this.#passes
    this.#passes = EVERYTHING
    client.on('data', (chunk: Buffer) => {
      if (this.#unanswered?.test(chunk.toString('latin1')) !== true) return
      this.#unanswered = undefined
      server.removeAllListeners('data')
    })
    this.#carry(client, server, requests, reset)
    this.#carry(server, client, answers, reset)
  }

  #carry(from: Socket, to: Socket, passes: number, reset: () => void): void {
    this.#sockets.add(from)
    let left = passes
    from.on('data', (chunk: Buffer) => {
      const isLast = chunk.length >= left
      const passing = chunk.subarray(0, left)
      left -= passing.length
      if (isLast) to.write(passing, reset)
      else if (!to.write(passing)) {
        from.pause()
        to.once('drain', () => {
          if (!this.#isStalled) from.resume()
        })
      }
    })
    if (this.#isStalled) from.pause()
    from.on('error', () => {}) // 'close' follows
    from.on('close', () => {
      this.#sockets.delete(from)
      to.destroy()
    })
  }
}
