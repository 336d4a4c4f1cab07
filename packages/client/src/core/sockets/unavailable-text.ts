/** Words for why endpoints cannot serve requests. Free of Node modules. */
import type { EndpointProblem, UnavailableEndpoint } from './endpoint-problem.ts'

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

/** Lists each endpoint with its cause in parentheses. */
export function unavailableText(endpoints: readonly UnavailableEndpoint[]): string {
  return endpoints.map(textOf).join(', ')
}

function textOf({ endpoint, kind, detail }: UnavailableEndpoint): string {
  return `${endpoint} (${CAUSES[kind]}${detail === undefined ? '' : `: ${detail}`})`
}
