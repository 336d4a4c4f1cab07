/** Why an endpoint cannot serve requests, as data that each tool words itself. Free of Node modules. */
import { CERTIFICATE_REJECTED, firstAttempt, systemTexts } from '@etcd-ts/platform/error-texts'

/** What `probeEndpoint` has observed. */
export interface EndpointProblem {
  /**
   * - Network: `missingPort` (or an invalid one), `unresolved` host name, `refused` (a closed port or missing socket file),
   *   `unreachable` (any other failure to connect).
   * - The server's certificate: `unknownCa`, `wrongHost`, `serverCertificateExpired` (or not valid yet),
   *   `serverCertificateInvalid`.
   * - The client's certificate: `clientCertificateMissing`, `clientCertificateExpired`, `clientCertificateRejected`.
   * - Protocol: `tlsRequired` by the server, `tlsUnsupported` by it, `tlsFailed` otherwise, a member's `peerPort`,
   *   `notEtcd`, `closed` without a response.
   * - Member: `silent` (accepts connections but does not respond), `noLeader`.
   */
  readonly kind:
    | 'missingPort'
    | 'unresolved'
    | 'refused'
    | 'unreachable'
    | 'unknownCa'
    | 'wrongHost'
    | 'serverCertificateExpired'
    | 'serverCertificateInvalid'
    | 'clientCertificateMissing'
    | 'clientCertificateExpired'
    | 'clientCertificateRejected'
    | 'tlsRequired'
    | 'tlsUnsupported'
    | 'tlsFailed'
    | 'peerPort'
    | 'notEtcd'
    | 'closed'
    | 'silent'
    | 'noLeader'
  /** The underlying error in English, such as `no route to host`, if it adds anything. May contain the server's text. */
  readonly detail?: string
}

/** An endpoint that cannot serve requests, and why. */
export interface UnavailableEndpoint extends EndpointProblem {
  /** As in the client's `endpoints`. */
  readonly endpoint: string
}

/** What happened on a connection that did not become usable. */
export interface ConnectionTrace {
  /** The last step that was begun. `authenticating`: both sides have agreed on the TLS parameters. */
  stage: 'resolving' | 'connecting' | 'negotiating' | 'authenticating' | 'open'
  /** The first bytes from the server, after TLS, as Latin-1. */
  received: string
  error: SocketError | undefined
  isClosed: boolean
}

interface SocketError extends Error {
  readonly code?: string
  readonly syscall?: string
  /** Of a `CertificateError`. */
  readonly reason?: string
}

/** The TLS alerts about a certificate (RFC 8446, 6.2). */
const CERTIFICATE_ALERTS: ReadonlySet<number> = new Set([42, 43, 44, 45, 46, 48, 116])
const HANDSHAKE_FAILURE = 40
const NO_APPLICATION_PROTOCOL = 120

/** How etcd-ts rejects a client certificate: an HTTP/2 GOAWAY frame with the code INADEQUATE_SECURITY. */
const REJECTION = '\x07\0\0\0\0\0\0\0\0\0\0\0\0\x0c'
const FRAME_TYPE_AT = 3

/** Classifies one connection. It cannot tell a TLS or peer port from any other that is `closed` or `notEtcd`. */
export function problemOf(trace: ConnectionTrace, hasClientCertificate: boolean): EndpointProblem {
  const { stage, received, isClosed } = trace
  const error: SocketError | undefined = trace.error && firstAttempt(trace.error)
  if (stage === 'resolving' || stage === 'connecting') return networkProblem(stage, error)
  if (error?.code === CERTIFICATE_REJECTED) return certificateProblem(error.reason ?? error.message)
  const message = error?.message ?? ''
  const alert = Number(/SSL alert number (\d+)/.exec(message)?.[1])
  // TLS 1.2 has no alert for a missing certificate. Go sends the general one, but only after the key exchange.
  const isRejected =
    CERTIFICATE_ALERTS.has(alert) ||
    (alert === HANDSHAKE_FAILURE && stage === 'authenticating' && !hasClientCertificate) ||
    received.startsWith(REJECTION, FRAME_TYPE_AT)
  if (isRejected)
    return { kind: hasClientCertificate ? 'clientCertificateRejected' : 'clientCertificateMissing' }
  if (/wrong version number|packet length too long/.test(message)) return { kind: 'tlsUnsupported' }
  if (received !== '' || alert === NO_APPLICATION_PROTOCOL) return { kind: 'notEtcd' }
  const [, detail] = /SSL routines:[^:]*:([^:]+)/.exec(message) ?? []
  if (detail !== undefined) return { kind: 'tlsFailed', detail }
  return { kind: isClosed ? 'closed' : 'silent' }
}

function networkProblem(stage: 'resolving' | 'connecting', error: SocketError | undefined): EndpointProblem {
  if (error === undefined)
    return { kind: stage === 'resolving' ? 'unresolved' : 'unreachable', detail: 'no response' }
  const { code = '', syscall, message } = error
  if (syscall === 'getaddrinfo')
    return {
      kind: 'unresolved',
      detail: code === 'ENOTFOUND' ? 'no such host' : `lookup failed with ${code}`,
    }
  const isRefused = code === 'ECONNREFUSED' || code === 'ENOENT'
  return { kind: isRefused ? 'refused' : 'unreachable', detail: systemTexts[code] ?? message }
}

/** @param reason in the words of Go's x509 package, which are all that distinguishes its errors */
function certificateProblem(reason: string): EndpointProblem {
  const detail = reason.replace(/^x509: /, '')
  if (detail.includes('unknown authority')) return { kind: 'unknownCa' }
  const [, dates] = /^certificate has expired or is not yet valid: (.*)/.exec(detail) ?? []
  if (dates !== undefined) return { kind: 'serverCertificateExpired', detail: dates }
  const isHost = /valid for|IP SANs|legacy Common Name/.test(detail)
  return { kind: isHost ? 'wrongHost' : 'serverCertificateInvalid', detail }
}
