import type { IncomingHttpHeaders } from 'node:http'
import { handshakeErrorText } from '@etcd-ts/grpc'
import { messageOf } from '@etcd-ts/platform'
import { CERTIFICATE_REJECTED } from '@etcd-ts/platform/error-texts'

/** The text of an error for the log: why a TLS handshake failed, or the error's own text. */
export function peerErrorText(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return handshakeErrorText(error) ?? messageOf(error)
}

/** Whether the other side's system has answered that nobody listens there. */
export function isConnectionRefused(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ECONNREFUSED'
}

/** Whether one side has rejected the other's certificate or TLS settings. */
export function isTlsRejection(error: unknown): boolean {
  if (error instanceof Error && 'code' in error && error.code === CERTIFICATE_REJECTED) return true
  return peerErrorText(error).startsWith('remote error: tls:')
}

/** The answer to a connection whose certificate was refused after the handshake, when it is too late for a TLS alert. */
export const BAD_CERTIFICATE_HEADER = 'X-Etcd-Tls-Alert'

/** Whether the answer says that the certificate was refused. */
export function saysBadCertificate(headers: IncomingHttpHeaders): boolean {
  return headers['x-etcd-tls-alert'] === 'bad certificate'
}

export const BAD_CERTIFICATE = 'remote error: tls: bad certificate'
