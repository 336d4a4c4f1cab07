/** Formats socket errors as grpc-go does, because etcd's users search their logs for those texts. */
import { CERTIFICATE_REJECTED, TUNNEL_FAILED, firstAttempt, systemTexts } from '@etcd-ts/platform/error-texts'
import { handshakeErrorText } from './handshake-error.ts'

interface SocketError extends Error {
  readonly code?: string
  readonly syscall?: string
  readonly address?: string
  readonly port?: number
  readonly hostname?: string
}

export function dialErrorMessage(failure: SocketError): string {
  const error: SocketError = firstAttempt(failure)
  const { code = '', syscall, address, port, hostname } = error
  if (code === CERTIFICATE_REJECTED)
    return handshakeFailed(`tls: failed to verify certificate: ${error.message}`)
  // Node reports EPROTO if the TLS handshake fails while the preface is being written.
  if (code.startsWith('ERR_TLS') || code.startsWith('ERR_SSL') || code === 'EPROTO')
    return handshakeFailed(handshakeErrorText(error) ?? error.message)
  if (code === TUNNEL_FAILED) return dialing(error.message)
  if (syscall === 'getaddrinfo') return dialing(`dial tcp: lookup ${hostname ?? ''}: no such host`)
  const text = systemTexts[code] ?? error.message
  if (syscall === 'connect' && address !== undefined) {
    const host = address.includes(':') ? `[${address}]` : address
    return dialing(
      port === undefined
        ? `dial unix ${address}: connect: ${text}`
        : `dial tcp ${host}:${port}: connect: ${text}`,
    )
  }
  return `connection error: desc = "error reading server preface: ${text}"`
}

export function lostMessage(error: SocketError): string {
  return `error reading from server: ${systemTexts[error.code ?? ''] ?? error.message}`
}

function dialing(text: string): string {
  return `connection error: desc = "transport: Error while dialing: ${text}"`
}

export function handshakeFailed(text: string): string {
  return `connection error: desc = "transport: authentication handshake failed: ${text}"`
}
