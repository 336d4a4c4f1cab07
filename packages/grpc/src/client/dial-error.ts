/** Errors of sockets in the words of grpc-go, which etcd's users and their logs know. */
import { CERTIFICATE_REJECTED, firstAttempt, systemTexts } from '@etcd-ts/platform/error-texts'
import { handshakeErrorText } from './handshake-error.ts'

interface SocketError extends Error {
  readonly code?: string
  readonly syscall?: string
  readonly address?: string
  readonly port?: number
  readonly hostname?: string
}

/** The message, in grpc-go's words, of a connection that could not be made. */
export function dialErrorMessage(failure: SocketError): string {
  const error: SocketError = firstAttempt(failure)
  const { code = '', syscall, address, port, hostname } = error
  if (code === CERTIFICATE_REJECTED)
    return handshakeFailed(`tls: failed to verify certificate: ${error.message}`)
  // A handshake that fails while the greeting is being written has the code EPROTO.
  if (code.startsWith('ERR_TLS') || code.startsWith('ERR_SSL') || code === 'EPROTO')
    return handshakeFailed(handshakeErrorText(error) ?? error.message)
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

/** The message of a connection that was made and then lost. */
export function lostMessage(error: SocketError): string {
  return `error reading from server: ${systemTexts[error.code ?? ''] ?? error.message}`
}

function dialing(text: string): string {
  return `connection error: desc = "transport: Error while dialing: ${text}"`
}

export function handshakeFailed(text: string): string {
  return `connection error: desc = "transport: authentication handshake failed: ${text}"`
}
