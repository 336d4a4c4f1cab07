import type { Clock } from '../core/clock.ts'

export const OPEN_TIMEOUT_MS = 5_000

/** Browsers cannot set headers on a WebSocket, so the gateway accepts the token in the list of subprotocols. */
export function newSocket(httpUrl: string, token: string | undefined, ...subprotocols: string[]): WebSocket {
  const bearer = token === undefined ? [] : ['Bearer', token]
  return new WebSocket(httpUrl.replace(/^http/, 'ws'), [...subprotocols, ...bearer])
}

/** Resolves to true once the WebSocket is open, or to false if it closes first. */
export function opens(socket: WebSocket, signal: AbortSignal, clock: Clock): Promise<boolean> {
  const timer = clock.setTimer(OPEN_TIMEOUT_MS, () => socket.close())
  return new Promise((resolve) => {
    const settle = (isOpen: boolean): void => {
      timer.cancel()
      resolve(isOpen)
    }
    socket.addEventListener('open', () => settle(true))
    socket.addEventListener('close', () => settle(false))
    socket.addEventListener('error', () => undefined) // a close event follows
    signal.addEventListener('abort', () => socket.close())
    if (signal.aborted) socket.close()
  })
}
