import type { IncomingMessage } from 'node:http'
import type { Barrier } from '@etcd-ts/platform'
import type { RawData, WebSocket } from 'ws'
import type { CallHead, Exchange, ExchangeLimits } from './exchange.ts'

/** Close codes from RFC 6455, 7.4.1. */
const PROTOCOL_ERROR = 1002
const INTERNAL_ERROR = 1011
/** The memory of a call beyond its request. */
const CALL_BYTES = 2048
/** The socket is not read while its calls hold more. */
const HELD_BYTES_MAX = 4 * 1024 * 1024
/** Further calls wait, as all do while the client is not reading. That bounds the responses in memory. */
const OPEN_CALLS_MAX = 32

/** Serves `UNARY_SUBPROTOCOL`: each message of the client begins a call, for which `onCall` gets an exchange. */
export function serveUnarySocket(
  webSocket: WebSocket,
  { socket }: IncomingMessage,
  head: CallHead,
  { stallTimeoutMs, barrier }: ExchangeLimits & { readonly barrier: Barrier },
  onCall: (exchange: Exchange) => void,
): void {
  const open = new Set<Exchange>()
  const queued: Exchange[] = []
  let heldBytes = 0
  const abort = (): void => webSocket.close(INTERNAL_ERROR)
  const startQueued = (): void => {
    while (
      open.size < OPEN_CALLS_MAX &&
      !socket.writableNeedDrain &&
      webSocket.readyState === webSocket.OPEN
    ) {
      const next = queued.shift()
      if (next === undefined) return
      open.add(next)
      onCall(next)
    }
  }
  const hold = (bytes: number): void => {
    heldBytes += bytes
    head.memory?.hold(bytes)
    if (heldBytes > HELD_BYTES_MAX) webSocket.pause()
    else if (webSocket.isPaused) webSocket.resume()
  }
  const send = (text: string): boolean => {
    webSocket.send(text)
    return !socket.writableNeedDrain
  }
  const begin = (id: string, request: string): void => {
    const bytes = request.length + CALL_BYTES
    const exchange: Exchange = {
      head,
      onDrain: undefined,
      onGone: undefined,
      get bufferedBytes() {
        return webSocket.bufferedAmount
      },
      get needsDrain() {
        return socket.writableNeedDrain
      },
      readOne: (onText) => onText(request),
      readAll: notUnary,
      write: notUnary,
      resume() {},
      writePart: (text) => send(`${id}+${text}`),
      end({ body }) {
        if (!open.delete(exchange)) return
        hold(-bytes)
        send(`${id} ${body}`)
        // Not at once, because the caller may be applying an entry.
        if (queued.length > 0) barrier.watch(Promise.resolve().then(startQueued), abort)
      },
      abort,
    }
    queued.push(exchange)
    hold(bytes)
    startQueued()
  }
  webSocket.on('message', (data: RawData) => {
    head.memory?.consumed()
    const text = (data as Buffer).toString()
    const id = /^\d{1,16}(?= )/.exec(text)?.[0]
    if (id === undefined) webSocket.close(PROTOCOL_ERROR)
    else begin(id, text.slice(id.length + 1))
  })
  webSocket.on('close', () => open.forEach((exchange) => exchange.onGone?.()))
  socket.on('drain', () => open.forEach((exchange) => exchange.onDrain?.())).on('drain', startQueued)
  // A paused socket would not notice that its client has left.
  socket.setTimeout(stallTimeoutMs).on('timeout', () => {
    if (open.size === 0 || webSocket.isPaused || socket.writableLength > 0) socket.destroy()
  })
}

function notUnary(): never {
  throw new Error('a unary call has no stream')
}
