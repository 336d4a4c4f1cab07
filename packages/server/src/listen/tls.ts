import { constants, createPrivateKey } from 'node:crypto'
import { type TlsOptions, createSecureContext } from 'node:tls'
import { messageOf } from '@etcd-ts/platform'
import { TlsDialer, TrustedCas, protocolOptions } from '@etcd-ts/platform/tls'
import type { ServerConfig, TlsConfig } from '../config/index.ts'
import type { PeerTls } from '../peer/peer-address.ts'
import type { ClientCertificateRules } from './client-certificate.ts'
import type { LiveSettings, TlsSource } from './tls-source.ts'

/** The TLS options of a listener, and its rules for clients. */
export interface ListenerTls {
  readonly options: TlsOptions
  /** Undefined if clients need no certificate. */
  readonly rules: ClientCertificateRules | undefined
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
  return source.settings(
    (files) =>
      new TlsDialer({
        tlsMinVersion: config.tlsMinVersion,
        tlsMaxVersion: config.tlsMaxVersion,
        tlsCiphers: config.tlsCiphers,
        ...(certFile.path !== '' && keyFile.path !== '' && files.keyPair(certFile, keyFile)),
        authorities: files.ca({ flag: 'peer-trusted-ca-file', path: tls.trustedCaFile }),
        serverName: tls.trustedCaFile === '' ? serverName : undefined,
        // The same rule in both directions.
        allowedNames: tls,
        // With self-signed certificates, TLS only encrypts.
        skipVerify: tls.auto,
      }),
  )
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
    const { certificate, key } = files.keyPair(
      { flag: `${prefix}cert-file`, path: tls.certFile },
      { flag: `${prefix}key-file`, path: tls.keyFile },
    )
    const ca = files.ca({ flag: `${prefix}trusted-ca-file`, path: tls.trustedCaFile })
    const crlFile = { flag: `${side}-crl-file`, path: tls.crlFile }
    const revokedSerials = tls.crlFile === '' ? new Set<bigint>() : files.revokedSerials(crlFile)
    const protocol = protocolOptions(config, createPrivateKey(key).asymmetricKeyType)
    const options: TlsOptions = {
      ...protocol,
      cert: certificate,
      key,
      // Tells clients which of their certificates to send.
      ...(ca !== undefined && { ca: TrustedCas.of(ca).forOpenSsl() }),
      ALPNProtocols: side === 'peer' ? PEER_PROTOCOLS : CLIENT_PROTOCOLS,
      requestCert: isRequired,
      // `TlsGate` applies the rules.
      rejectUnauthorized: false,
      // A client that resumes a session does not send its chain again, so it could not be verified.
      ...(isRequired && { secureOptions: protocol.secureOptions! | constants.SSL_OP_NO_TICKET }),
    }
    try {
      createSecureContext(options)
    } catch (error) {
      // Such as one that is signed with SHA-1.
      throw new Error(`--${prefix}cert-file ${tls.certFile}: ${messageOf(error)}`, { cause: error })
    }
    const rules = { ca, revokedSerials, allowedCommonNames, allowedHostnames, checksAddress }
    return { options, rules: isRequired ? rules : undefined }
  })
}
