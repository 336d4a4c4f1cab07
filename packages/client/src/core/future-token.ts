/**
 * Replaces an auth token from before a restore. A simple token ends in the Raft index at which it was issued. etcd does
 * not reject one whose index it has not reached: it holds the request until it has, and a restore resets the index.
 */
import { Code } from '@etcd-ts/grpc/call'
import type { Tokens } from './tokens.ts'
import type { AuthClient } from './services/auth.ts'
import type { SocketTransport } from './sockets/socket-transport.ts'

/** etcd holds a request with such a token instead of rejecting it, so only a timeout reveals the problem. */
const PROBE_TIMEOUT_MS = 1_000
const RENEW_TIMEOUT_MS = 60_000

/**
 * Runs after a reconnection, and delays no call.
 *
 * @param signal aborts when the client is closed
 * @throws ApiError or RpcError if the client cannot authenticate
 */
export async function replaceFutureToken(
  auth: AuthClient,
  tokens: Tokens,
  transports: readonly SocketTransport[],
  signal: AbortSignal,
): Promise<void> {
  const { username: name, token } = tokens
  if (name === undefined || indexOf(token) === 0) return
  try {
    // Every user may send this, and unlike an authentication it costs the member no password hash.
    await auth.userGet({ name }, { timeoutMs: PROBE_TIMEOUT_MS })
  } catch {
    await tokens.renew({ timeoutMs: RENEW_TIMEOUT_MS, signal, persists: true })
  }
  const index = indexOf(tokens.token)
  const status = { code: Code.Unavailable, message: 'the auth token is from before a restore' }
  for (const call of transports.flatMap(({ clients }) => clients).flatMap((client) => client.openCalls())) {
    if (index > 0 && indexOf(call.options.metadata?.get('token')) > index) call.giveUp(status)
  }
}

/** 0 for a JWT. */
function indexOf(token = ''): number {
  return Number(/^[^.]+\.(\d+)$/.exec(token)?.[1] ?? 0)
}
