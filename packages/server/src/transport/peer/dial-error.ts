import type { IncomingHttpHeaders } from 'node:http'
import { handshakeErrorText } from '@etcd-ts/grpc'
import { messageOf } from '@etcd-ts/platform'
import { CERTIFICATE_REJECTED } from '@etcd-ts/platform/error-texts'

/** Formats an error for the log, with the reason for a failed TLS handshake if there is one. */
export function peerErrorText(error: unknown): string {
  if (!(error instanceof Error)) return String(error)
  return handshakeErrorText(error) ?? messageOf(error)
}

/** Whether the peer's host reported that no process is listening on the port. */
export function isConnectionRefused(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ECONNREFUSED'
}

/** Whether either side rejected the other's certificate or TLS parameters. */
export function isTlsRejection(error: unknown): boolean {
  if (error instanceof Error && 'code' in error && error.code === CERTIFICATE_REJECTED) return true
  return peerErrorText(error).startsWith('remote error: tls:')
}

/** Response header for a certificate that was rejected after the handshake, when it is too late to send a TLS alert. */
export const BAD_CERTIFICATE_HEADER = 'X-Etcd-Tls-Alert'

export function saysBadCertificate(headers: IncomingHttpHeaders): boolean {
  return headers['x-etcd-tls-alert'] === 'bad certificate'
}

export const BAD_CERTIFICATE = 'remote error: tls: bad certificate'
