/** Adds to an error which endpoints cannot serve requests, and why. */
import type { EndpointProblem, UnavailableEndpoint } from '../sockets/endpoint-problem.ts'
import type { TransportClient } from '../transport-client.ts'
import { EtcdError, type Reason } from './errors.ts'

const CAUSES: Readonly<Record<EndpointProblem['kind'], string>> = {
  missingPort: 'no valid port',
  unresolved: 'cannot resolve the host name',
  refused: 'nothing is listening',
  unreachable: 'cannot connect',
  unknownCa: 'its certificate is signed by an unknown CA; check tls.ca',
  wrongHost: 'its certificate is for another host',
  serverCertificateExpired: 'its certificate has expired or is not valid yet',
  serverCertificateInvalid: 'its certificate is invalid',
  clientCertificateMissing: 'it requires a client certificate; set tls.cert and tls.key',
  clientCertificateExpired: 'the client certificate has expired',
  clientCertificateRejected: 'it rejected the client certificate',
  tlsRequired: 'it requires TLS; use https://',
  tlsUnsupported: 'it does not use TLS; use http://',
  tlsFailed: 'the TLS handshake failed',
  peerPort: 'a peer port; use the client port, usually 2379',
  notEtcd: "it does not serve etcd's gRPC API",
  closed: 'it closed the connection without a response',
  silent: 'no response',
  noLeader: 'no leader',
}

/**
 * Returns `error` with the endpoints that are unavailable now, if there are any. If all are, that is the reason for a
 * timeout. The code and the outcome never change.
 */
export function withUnavailable(error: EtcdError, core: TransportClient): EtcdError {
  const unavailable = core.unavailableEndpoints()
  if (unavailable.length === 0) return error
  const isTotal = core.endpoints.every((text) => unavailable.some(({ endpoint }) => endpoint === text))
  const list = unavailable.map(textOf).join(', ')
  const { code, endpoint, outcome, cause } = error
  const options = { code, endpoint, outcome, cause, unavailable }
  if (!isTotal || error.reason !== 'contextDeadlineExceeded')
    return new EtcdError(error.reason, `${error.message}; unavailable: ${list}`, options)
  const reason: Reason = unavailable.some(({ kind }) => kind === 'noLeader') ? 'noLeader' : 'unavailable'
  return new EtcdError(reason, `timed out because no endpoint is available: ${list}`, options)
}

function textOf({ endpoint, kind, detail }: UnavailableEndpoint): string {
  return `${endpoint} (${CAUSES[kind]}${detail === undefined ? '' : `: ${detail}`})`
}
