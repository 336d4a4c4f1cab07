import { alertText } from '@etcd-ts/grpc'
import { firstAttempt, systemTexts } from '@etcd-ts/platform/error-texts'
import { CertificateError } from '@etcd-ts/platform/tls'
import { onNameServer } from '../connection/name-server.ts'

export interface TransportErrorOptions extends ErrorOptions {
  readonly isConnection?: boolean
}

/** A request failed without a response. The message matches Go's. */
export class TransportError extends Error {
  override readonly name = 'TransportError'
  /** Whether the connection could not be established or was lost. */
  readonly isConnection: boolean

  constructor(text: string, { isConnection = false, ...options }: TransportErrorOptions = {}) {
    super(text, options)
    this.isConnection = isConnection
  }
}

const WITHOUT_TLS = 'http: server gave HTTP response to HTTPS client'

interface SocketError extends Error {
  readonly code?: string
  readonly syscall?: string
  readonly address?: string
  readonly port?: number
  readonly hostname?: string
}

/** @param ends the connection's addresses as `HOST:PORT->HOST:PORT`, if it was established */
export function transportError(error: Error, ends: string | undefined): TransportError {
  if (error instanceof TransportError) return error
  const first: SocketError = firstAttempt(error)
  // Scripts for the v2 API compare this text with Go's.
  if (first instanceof CertificateError) return new TransportError(first.reason, { cause: error })
  const { code = '', syscall, address = '', port, hostname = '' } = first
  const text = systemTexts[code] ?? first.message
  const connection = { cause: error, isConnection: true }
  if (syscall === 'getaddrinfo') {
    return new TransportError(`dial tcp: lookup ${hostname}${onNameServer()}: no such host`, connection)
  }
  if (syscall === 'connect') {
    const host = address.includes(':') ? `[${address}]` : address
    const target = port === undefined ? `unix ${address}` : `tcp ${host}:${port}`
    return new TransportError(`dial ${target}: connect: ${text}`, connection)
  }
  if (syscall === 'read' && ends !== undefined) {
    return new TransportError(`read tcp ${ends}: read: ${text}`, connection)
  }
  // Node reports ECONNRESET when the server closes the connection without responding.
  if (code === 'ECONNRESET') return new TransportError('EOF', { cause: error })
  const alert = alertText(first)
  if (alert !== undefined) return new TransportError(alert, { cause: error })
  // Match the message, because the code is EPROTO if the response arrives while the ClientHello is being written.
  if (first.message.includes('wrong version number')) return new TransportError(WITHOUT_TLS, { cause: error })
  return new TransportError(text, { cause: error })
}
