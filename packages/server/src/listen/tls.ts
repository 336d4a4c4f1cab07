import { constants } from 'node:crypto'
import { type TlsOptions, createSecureContext } from 'node:tls'
import type { ServerConfig, TlsConfig } from '../config/index.ts'
import type { PeerTls } from '../peer/peer-tls.ts'
import type { ClientCertificateRules } from './client-certificate.ts'
import type { TlsFiles } from './tls-files.ts'
import type { LiveSettings, TlsSource } from './tls-source.ts'

/** The TLS options of a listener, and its rules for clients. */
export interface ListenerTls {
  readonly options: TlsOptions
  readonly rules: ClientCertificateRules
}

/** The versions and ciphers that are allowed. */
type TlsVersions = Pick<ServerConfig, 'tlsMinVersion' | 'tlsMaxVersion' | 'tlsCiphers'>

/** Protocols in order of preference (ALPN). gRPC clients need HTTP/2; browsers open more requests at once over it. */
const CLIENT_PROTOCOLS = ['h2', 'http/1.1']
/** Members talk over HTTP/1.1. */
const PEER_PROTOCOLS = ['http/1.1', 'h2']

/**
 * TLS of the listeners for clients; undefined if no certificate is configured.
 *
 * @throws Error that names the flag and the file, if a file cannot be used
 */
export function clientListenerTls(
  config: TlsVersions & Pick<ServerConfig, 'clientTls'>,
  source: TlsSource,
): LiveSettings<ListenerTls> | undefined {
  return listenerTls(config, config.clientTls, 'client', source, { checksAddress: false })
}

/** The same for other members. */
export function peerListenerTls(
  config: ServerConfig,
  source: TlsSource,
): LiveSettings<ListenerTls> | undefined {
  const tls = config.peerTls
  return listenerTls(config, tls, 'peer', source, { checksAddress: !tls.skipClientSanVerification })
}

/**
 * TLS of connections to other members; undefined if it is not configured.
 *
 * @param serverName the name that the members' certificates must contain instead of their hosts: the domain of DNS discovery
 * @throws Error that names the flag and the file, if a file cannot be used
 */
export function peerTlsOf(config: ServerConfig, source: TlsSource, serverName?: string): PeerTls | undefined {
  const tls = config.peerTls
  const certFile =
    tls.clientCertFile === ''
      ? { flag: 'peer-cert-file', path: tls.certFile }
      : { flag: 'peer-client-cert-file', path: tls.clientCertFile }
  const keyFile =
    tls.clientKeyFile === ''
      ? { flag: 'peer-key-file', path: tls.keyFile }
      : { flag: 'peer-client-key-file', path: tls.clientKeyFile }
  if (certFile.path === '' && tls.trustedCaFile === '' && serverName === undefined) return undefined
  const settings = source.settings((files) => ({
    secureContext: createSecureContext({
      ...protocolOptions(config),
      ...(certFile.path !== '' && keyFile.path !== '' && files.keyPair(certFile, keyFile)),
      ...authorities('peer-trusted-ca-file', tls.trustedCaFile, files),
    }),
  }))
  return {
    get connection() {
      return settings.current
    },
    ...(serverName === undefined || tls.trustedCaFile !== '' ? {} : { serverName }),
    skipsVerification: tls.auto,
    identity: { allowedCommonNames: tls.allowedCommonNames, allowedHostnames: tls.allowedHostnames },
  }
}

function listenerTls(
  config: TlsVersions,
  tls: TlsConfig,
  side: 'client' | 'peer',
  source: TlsSource,
  { checksAddress }: Pick<ClientCertificateRules, 'checksAddress'>,
): LiveSettings<ListenerTls> | undefined {
  const prefix = side === 'peer' ? 'peer-' : ''
  if (tls.certFile === '' || tls.keyFile === '') return undefined
  const isRequired = tls.clientCertAuth || tls.trustedCaFile !== ''
  const { allowedCommonNames, allowedHostnames } = tls
  return source.settings((files) => {
    const options = {
      ...files.keyPair(
        { flag: `${prefix}cert-file`, path: tls.certFile },
        { flag: `${prefix}key-file`, path: tls.keyFile },
      ),
      ...protocolOptions(config),
      ...authorities(`${prefix}trusted-ca-file`, tls.trustedCaFile, files),
      ALPNProtocols: side === 'peer' ? PEER_PROTOCOLS : CLIENT_PROTOCOLS,
      requestCert: isRequired,
      // The listener applies its own rules, to report the reason.
      rejectUnauthorized: false,
      // A client that resumes a session does not show again who has signed its certificate, and that may be revoked.
      ...(tls.crlFile !== '' && { secureOptions: constants.SSL_OP_NO_TICKET }),
    }
    // Throws for a certificate or key that the runtime does not accept, such as a weak one.
    createSecureContext(options)
    return {
      options,
      rules: {
        isRequired,
        identity: { allowedCommonNames, allowedHostnames },
        checksAddress,
        revokedSerials:
          tls.crlFile === ''
            ? new Set<string>()
            : files.revokedSerials({ flag: `${side}-crl-file`, path: tls.crlFile }),
      },
    }
  })
}

function protocolOptions(config: TlsVersions): Pick<TlsOptions, 'minVersion' | 'maxVersion' | 'ciphers'> {
  return {
    minVersion: config.tlsMinVersion,
    ...(config.tlsMaxVersion === null ? {} : { maxVersion: config.tlsMaxVersion }),
    ...(config.tlsCiphers.length === 0 ? {} : { ciphers: config.tlsCiphers.join(':') }),
  }
}

function authorities(flag: string, path: string, files: TlsFiles): Pick<TlsOptions, 'ca'> {
  return path === '' ? {} : { ca: files.authorities({ flag, path }) }
}
