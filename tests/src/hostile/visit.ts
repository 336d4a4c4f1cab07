// One connection of a hostile client: it sends requests, and abandons them.
import { type Socket, connect } from 'node:net'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import { resetConnection } from '@etcd-ts/testkit'
import { Http2Responses } from './http2-responses.ts'
import { type Requests, isHttp2, scriptOf } from './protocols.ts'

/** A listener on 127.0.0.1. */
export interface Address {
  readonly port: number
  readonly tls?: ConnectionOptions | undefined
}

/** How far the client gets before it leaves. */
export const stages = ['handshake', 'head', 'body', 'sent', 'unread', 'responding', 'ended'] as const
/** How it leaves: with a TCP reset, by closing one or both directions, or by cancelling its calls first. */
export const exits = ['reset', 'close', 'halfClose', 'cancel'] as const

export interface Visit extends Requests {
  readonly stage: (typeof stages)[number]
  readonly exit: (typeof exits)[number]
  /** The share of the head or body that is sent at those stages. */
  readonly cut: number
  /** How long the client waits for the end of its calls. Default: briefly. */
  readonly patienceMs?: number
}

/** Many calls never end, so a client moves on after this long. No assertion depends on it. */
const PATIENCE_MS = 300
const LINGER_MS = 20
const CONNECT_MS = 10_000

/** The messages of V8's, Node's and LMDB's own errors, and the traces of a value that was formatted by accident. */
const JAVASCRIPT_ERROR = new RegExp(
  [
    '(?:Type|Range|Reference|Syntax|URI)Error',
    'Cannot (?:read|set|convert|mix|destructure)',
    'is not (?:a function|iterable|defined|valid JSON)',
    'cannot be converted to',
    'It must be|must be of type|must be an instance of',
    'Invalid (?:typed array|array|string) length|Invalid (?:URL|time value|character in header)|URI malformed',
    'Maximum call stack|outside (?:the|buffer) bounds|Unexpected (?:token|end of JSON)',
    String.raw`\b(?:ERR|MDB)_[A-Z_]+|\[object \w|\.[jt]s:\d+`,
  ].join('|'),
)

/** @returns the text of a JavaScript error that the server has sent, if any */
export async function pay(visit: Visit, address: Address): Promise<string | undefined> {
  const { protocol, stage, cut, bodies } = visit
  const tcp = connect({ host: '127.0.0.1', port: address.port, noDelay: true }).on('error', ignore)
  await until(tcp, 'connect', () => true, CONNECT_MS)
  const ALPNProtocols = [isHttp2(protocol) ? 'h2' : 'http/1.1']
  const socket =
    address.tls === undefined
      ? tcp
      : connectTls({ ...address.tls, host: '127.0.0.1', socket: tcp, ALPNProtocols }).on('error', ignore)
  if (socket !== tcp && stage !== 'handshake') await until(socket, 'secureConnect', () => true, CONNECT_MS)

  let errorText: string | undefined
  const responses = new Http2Responses()
  if (stage !== 'unread') {
    socket.on('data', (chunk: Buffer) => {
      const text = [chunk.toString('latin1'), ...(isHttp2(protocol) ? responses.push(chunk) : [])].join('\n')
      const at = text.search(JAVASCRIPT_ERROR)
      if (at >= 0) errorText ??= text.slice(Math.max(0, at - 80), at + 120)
    })
  }

  const { opening, head, body, cancellation } = scriptOf(visit)
  const part = (bytes: Buffer): Buffer => bytes.subarray(0, Math.floor(cut * bytes.length))
  if (stage === 'handshake') socket.write(part((opening.length > 0 ? opening : head).subarray(0, 24)))
  else if (stage === 'head') socket.write(Buffer.concat([opening, part(head)]))
  else socket.write(Buffer.concat([opening, head, stage === 'body' ? part(body) : body]))

  if (stage === 'responding') await until(socket, 'data', () => !isHttp2(protocol) || responses.hasBegun)
  else if (stage === 'ended')
    await until(socket, 'data', () => responses.endedStreams.size === bodies.length, visit.patienceMs)
  else if (stage === 'unread') await until(socket, 'close', () => true)
  else await until(socket, 'close', () => true, cut * LINGER_MS)

  if (visit.exit === 'halfClose' || visit.exit === 'cancel') {
    if (visit.exit === 'cancel') socket.write(cancellation)
    else socket.end()
    await until(socket, 'close', () => true, LINGER_MS)
  }
  if (visit.exit === 'reset' && !socket.destroyed && !socket.writableEnded) resetConnection(tcp)
  socket.destroy()
  return errorText
}

/** The server may close or reset a hostile connection at any time. */
export function ignore(): void {}

/** Waits until `isDone` holds at an `event`, the socket closes, or `patienceMs` have passed. */
export function until(
  socket: Socket,
  event: string,
  isDone: () => boolean,
  patienceMs = PATIENCE_MS,
): Promise<void> {
  return new Promise((resolve) => {
    if (socket.destroyed) return resolve()
    const finish = (): void => {
      clearTimeout(timer)
      socket.off(event, check).off('close', finish)
      resolve()
    }
    const check = (): void => void (isDone() && finish())
    const timer = setTimeout(finish, patienceMs)
    socket.on(event, check).on('close', finish)
  })
}
