import type { EndpointProblem, TlsOptions } from '@etcd-ts/client'

export interface ProblemText {
  /** What was observed, as a clause in lower case. */
  readonly cause: string
  /** What to do, as a sentence. */
  readonly advice: string
}

/**
 * Words a problem that `endpoints` have in common.
 *
 * @param prefix of the flags that configure these endpoints, such as `dest-`
 */
export function problemText(
  { kind, detail }: EndpointProblem,
  endpoints: readonly string[],
  tls: TlsOptions | undefined,
  prefix = '',
): ProblemText {
  const at = endpoints.join(', ')
  const address = prefix === '' ? '--endpoints' : 'the destination'
  const [ca, pair] = [`--${prefix}cacert`, `--${prefix}cert and --${prefix}key`]
  const texts: Record<EndpointProblem['kind'], readonly [cause: string, advice: string]> = {
    missingPort: [
      `there is no valid port in ${at}`,
      `Write ${address} like 127.0.0.1:2379 or https://host:2379.`,
    ],
    unresolved: [`cannot resolve the host name of ${at}`, `Check ${address} and your DNS settings.`],
    refused: [`nothing is listening on ${at}`, `Start the member, or check ${address}.`],
    unreachable: [`cannot connect to ${at}`, `Check ${address}, the network and its firewalls.`],
    unknownCa:
      tls?.ca === undefined
        ? [`the certificate of ${at} is signed by an unknown CA`, `Pass the cluster's CA with ${ca}.`]
        : [`the certificate of ${at} is not signed by the CA in ${ca}`, "Pass the cluster's CA instead."],
    wrongHost: [
      `the certificate of ${at} is for another host`,
      `Use one of its names in ${address}, or reissue it.`,
    ],
    serverCertificateExpired: [
      `the certificate of ${at} has expired or is not valid yet`,
      "Renew it, or correct this machine's clock.",
    ],
    serverCertificateInvalid: [`the certificate of ${at} is invalid`, 'Reissue it.'],
    clientCertificateMissing: [`a client certificate is required by ${at}`, `Pass one with ${pair}.`],
    clientCertificateExpired: ['your client certificate has expired', `Pass a new one with ${pair}.`],
    clientCertificateRejected: [
      `your client certificate was rejected by ${at}`,
      "Check that the member's --trusted-ca-file has its CA; the member's log has the reason.",
    ],
    tlsRequired: [`TLS is required by ${at}`, `Use https:// in ${address}, and pass the CA with ${ca}.`],
    tlsUnsupported: [`there is no TLS on ${at}`, `Use http:// in ${address}.`],
    tlsFailed: [`the TLS handshake with ${at} failed`, "Check the member's TLS flags and its log."],
    peerPort: [`${at} is a peer port`, `Use the client port in ${address}, usually 2379.`],
    notEtcd: [
      `the server on ${at} does not serve etcd's gRPC API`,
      `Use a member's client port in ${address}, usually 2379.`,
    ],
    closed: [
      `the connection to ${at} was closed without a response`,
      `Check ${address}, the member's log, and any proxy in between.`,
    ],
    silent: [
      `no response from ${at}, although the port is open`,
      'Check whether the member is paused, overloaded, or still waiting for its peers after a start.',
    ],
    noLeader: [
      `there is no leader on ${at}`,
      "A majority of the members must be running and connected; run 'etcdctl doctor' to see which are not.",
    ],
  }
  const [cause, advice] = texts[kind]
  return { cause: detail === undefined ? cause : `${cause} (${detail})`, advice }
}
