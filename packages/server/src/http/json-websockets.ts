import type { IncomingMessage } from 'node:http'
import { WebSocketServer } from 'ws'
import type { ExchangeLimits } from './exchange.ts'
import { rejectWebSocket } from './upgrade.ts'
import { WebSocketExchange } from './websocket-exchange.ts'

/** In place of a protocol's name, this announces a token. */
const BEARER = 'Bearer'

/** The WebSockets of the gateway. */
export class GatewayWebSockets {
  readonly #server: WebSocketServer
  readonly #limits: ExchangeLimits

  /** A client that sends a message beyond the limit of requests is cut off. */
  constructor(limits: ExchangeLimits) {
    this.#limits = limits
    this.#server = new WebSocketServer({
      noServer: true,
      maxPayload: limits.requestBytesMax,
      perMessageDeflate: false,
      handleProtocols: (_names, request) =>
        request.headers['sec-websocket-protocol']?.startsWith(BEARER) ? BEARER : false,
    })
    this.#server.on('wsClientError', (_error, socket, { method }) =>
      rejectWebSocket(socket, method === 'GET' ? 400 : 405),
    )
  }

  /** Makes a WebSocket of the request's connection, or refuses the request if it is no proper one. */
  accept(request: IncomingMessage, head: Buffer, onOpen: (exchange: WebSocketExchange) => void): void {
    this.#server.handleUpgrade(request, request.socket, head, (webSocket) => {
      onOpen(new WebSocketExchange(webSocket, request, this.#limits))
    })
  }

  /** Cuts all off. */
  close(): void {
    for (const webSocket of this.#server.clients) webSocket.terminate()
  }
}
