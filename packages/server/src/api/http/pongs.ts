import type { WebSocket } from 'ws'
import { unpooledCopy } from '@etcd-ts/platform/unpooled'

/** Bounds the memory of a client that pings without reading. */
const UNSENT_PONGS_MAX = 60

/**
 * Responds to pings, in place of `ws`, which closes a connection that has too many unsent pongs. Beyond the limit, only the
 * latest ping gets a pong (RFC 6455, 5.5.3).
 */
export function respondToPings(webSocket: WebSocket): void {
  let unsent = 0
  let latest: Buffer | undefined
  const pong = (data: Buffer): void => {
    unsent++
    latest = undefined
    webSocket.pong(data, false, onSent)
  }
  const onSent = (): void => {
    unsent--
    // A paused WebSocket may be in the middle of a frame.
    if (latest !== undefined && !webSocket.isPaused) pong(latest)
  }
  webSocket.on('ping', (data: Buffer) => {
    // A view would keep the whole read alive.
    const copy = unpooledCopy(data)
    if (unsent < UNSENT_PONGS_MAX) pong(copy)
    else latest = copy
  })
}
