/** Distinguishes HTTP/2, HTTP/1.1 and TLS on one port. */
import type { Socket } from 'node:net'
import { type Clock, systemClock } from '@etcd-ts/platform/clock'
import { unpooledConcat } from '@etcd-ts/platform/unpooled'
import { FRAME_HEADER_BYTES, Flag, FrameType, PREFACE } from './frames.ts'
import { HpackDecoder } from './hpack/decoder.ts'

export interface SniffHandlers {
  /** The connection starts with the HTTP/2 client preface. */
  readonly onHttp2: (socket: Socket) => void
  /** Anything else. The HTTP/1.1 server rejects what is not valid HTTP. */
  readonly onHttp1: (socket: Socket) => void
  /** The first byte starts a TLS handshake record. Without this handler, the socket goes to `onHttp1`. */
  readonly onTls?: (socket: Socket) => void
  /** The socket is destroyed if its protocol is still unknown after this time. */
  readonly timeoutMs: number
}

/** The content type of a TLS handshake record. */
const TLS_HANDSHAKE = 0x16

/**
 * Detects the protocol of a new connection and passes the socket to its handler, with no bytes consumed. A socket
 * that closes, fails or times out first is destroyed. The listener should set `allowHalfOpen`, which node:http
 * requires.
 */
export function sniff(socket: Socket, handlers: SniffHandlers, clock: Clock = systemClock): void {
  let seen: Buffer | undefined
  const timer = clock.setTimer(handlers.timeoutMs, () => socket.destroy())
  const onGone = (): void => {
    socket.destroy()
  }
  const onData = (chunk: Buffer): void => {
    seen = seen === undefined ? chunk : unpooledConcat([seen, chunk])
    const length = Math.min(seen.length, PREFACE.length)
    const matches = PREFACE.compare(seen, 0, length, 0, length) === 0
    if (matches && length < PREFACE.length) return
    timer.cancel()
    socket.pause()
    socket.off('data', onData)
    socket.off('end', onGone)
    socket.off('error', onGone)
    socket.off('close', onClose)
    socket.unshift(seen)
    if (seen[0] === TLS_HANDSHAKE && handlers.onTls !== undefined) {
      // node:tls consumes buffered bytes from a paused socket.
      handlers.onTls(socket)
      return
    }
    if (matches) handlers.onHttp2(socket)
    else handlers.onHttp1(socket)
    // node:http needs the socket to be flowing.
    socket.resume()
  }
  const onClose = (): void => timer.cancel()
  socket.on('data', onData)
  socket.on('end', onGone)
  socket.on('error', onGone)
  socket.on('close', onClose)
}

/** What the first bytes of a connection say about its first request. `path` is undefined until that is known. */
export function peekRequest(bytes: Buffer): {
  readonly protocol: 'tls' | 'http1' | 'http2' | 'grpc'
  readonly path?: string | undefined
} {
  if (bytes[0] === TLS_HANDSHAKE) return { protocol: 'tls', path: '' }
  if (bytes.toString('latin1', 0, 4) !== 'PRI ')
    return { protocol: 'http1', path: /^\S+ (\S+) /.exec(bytes.toString('latin1'))?.[1] }
  for (let at = PREFACE.length, end; at + FRAME_HEADER_BYTES <= bytes.length; at = end) {
    end = at + FRAME_HEADER_BYTES + bytes.readUIntBE(at, 3)
    if (bytes[at + 3] !== FrameType.Headers || end > bytes.length) continue
    const flags = bytes[at + 4]!
    const decoder = new HpackDecoder(Infinity)
    try {
      decoder.decode(
        bytes,
        at + FRAME_HEADER_BYTES + (flags & Flag.Padded ? 1 : 0) + (flags & Flag.Priority ? 5 : 0),
        end,
      )
    } catch {
      // The block is padded, continued or malformed. The path comes first in any case.
    }
    const field = (wanted: string): string => decoder.fields.find(({ name }) => name === wanted)?.value ?? ''
    return {
      protocol: field('content-type').startsWith('application/grpc') ? 'grpc' : 'http2',
      path: field(':path'),
    }
  }
  return { protocol: 'http2' }
}
