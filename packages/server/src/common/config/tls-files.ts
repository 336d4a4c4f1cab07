import { ConfigError, note, type Note } from './diagnostics.ts'
import type { ServerConfig, TlsConfig } from './server-config.ts'
import { isSecure, type EndpointUrl } from '@etcd-ts/data-dir'

/**
 * Checks that every https URL has a certificate configured. The files themselves are read later, by the listeners.
 *
 * @returns warnings about TLS settings that a plaintext URL ignores
 * @throws ConfigError
 */
export function checkTlsFiles(config: ServerConfig): readonly Note[] {
  const makesCertificate = [config.peerTls, config.clientTls].some((tls) => tls.auto && partOf(tls) === '')
  if (makesCertificate && config.selfSignedCertValidityYears === 0)
    throw new ConfigError('selfSignedCertValidity is invalid,it should be greater than 0')
  checkSide('peer', config.peerTls)
  for (const url of config.listenPeerUrls) {
    if (isSecure(url) && !hasCertificate(config.peerTls)) {
      throw new ConfigError(`cannot listen on TLS for ${url.host}: KeyFile and CertFile are not presented`)
    }
  }
  for (const url of [...config.listenClientUrls, ...config.listenClientHttpUrls]) {
    if (isSecure(url) && !hasCertificate(config.clientTls) && partOf(config.clientTls) === '') {
      throw new ConfigError(
        `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url.text} with HTTPS scheme`,
      )
    }
  }
  if (clientsUseTls(config)) checkSide('client', config.clientTls)
  if (config.listenMetricsUrls.some(isSecure) && !hasCertificate(config.clientTls))
    throw new ConfigError(
      'client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url',
    )
  return [
    ...warnings('peer-url', config.listenPeerUrls, config.peerTls),
    ...warnings('client-url', [...config.listenClientUrls, ...config.listenClientHttpUrls], config.clientTls),
  ]
}

/** Without a TLS client URL, etcd ignores the client certificate files. It always checks the peer files. */
export function clientsUseTls(config: ServerConfig): boolean {
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls } = config
  return [...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls].some(isSecure)
}

function hasCertificate(tls: TlsConfig): boolean {
  return tls.auto || (tls.certFile !== '' && tls.keyFile !== '')
}

function partOf(tls: TlsConfig): string {
  return tls.certFile + tls.keyFile
}

function checkSide(side: 'client' | 'peer', tls: TlsConfig): void {
  if (partOf(tls) !== '' && tls.allowedCommonNames.length > 0 && tls.allowedHostnames.length > 0)
    throw new ConfigError(
      `--${side}-cert-allowed-cn and --${side}-cert-allowed-hostname are mutually exclusive`,
    )
  if (tls.auto || (tls.certFile === '') === (tls.keyFile === '')) return
  throw new ConfigError(
    `KeyFile and CertFile must both be present[key: ${tls.keyFile}, cert: ${tls.certFile}]`,
  )
}

function warnings(field: string, urls: readonly EndpointUrl[], tls: TlsConfig): readonly Note[] {
  return urls
    .filter((url) => !isSecure(url))
    .flatMap((url) => [
      ...(partOf(tls) === ''
        ? []
        : [
            note('warn', 'scheme is HTTP while key and cert files are present; ignoring key and cert files', {
              [field]: url.text,
            }),
          ]),
      ...(tls.clientCertAuth
        ? [
            note(
              'warn',
              'scheme is HTTP while --client-cert-auth is enabled; ignoring client cert auth for this URL',
              { [field]: url.text },
            ),
          ]
        : []),
      ...(!tls.clientCertAuth && restrictsCertificates(tls)
        ? [
            note('warn', 'scheme is HTTP, so the CA, the allowed names and the CRL do not apply', {
              [field]: url.text,
            }),
          ]
        : []),
    ])
}

function restrictsCertificates({
  trustedCaFile,
  crlFile,
  allowedCommonNames,
  allowedHostnames,
}: TlsConfig): boolean {
  return trustedCaFile !== '' || crlFile !== '' || allowedCommonNames.length + allowedHostnames.length > 0
}
