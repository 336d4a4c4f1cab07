/** The versions and cipher suites of TLS connections. The defaults are Go's, whatever the version and the flags of Node. */
import { constants } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'

export interface TlsProtocol {
  /** Default: TLS 1.2. */
  readonly tlsMinVersion?: 'TLSv1.2' | 'TLSv1.3'
  /** Default, or null: TLS 1.3. */
  readonly tlsMaxVersion?: 'TLSv1.2' | 'TLSv1.3' | null
  /** In OpenSSL's names. As in Go, they restrict TLS 1.2 only. Default, or empty: those with ECDHE. */
  readonly tlsCiphers?: readonly string[]
}

const SUITES_1_3 = ['TLS_AES_128_GCM_SHA256', 'TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256']
const SUITES_1_2 = [
  'AES128-GCM-SHA256',
  'AES256-GCM-SHA384',
  'CHACHA20-POLY1305',
  'AES128-SHA',
  'AES256-SHA',
].flatMap((cipher) => [`ECDHE-ECDSA-${cipher}`, `ECDHE-RSA-${cipher}`])
/** Node 24 has level 2, which excludes the RSA keys below 2048 bits that Go accepts. */
const SECURITY_LEVEL = '@SECLEVEL=1'

/**
 * @param serverKeyType for a listener, the `asymmetricKeyType` of its key
 * @throws Error if no connection is possible with these settings
 */
export function protocolOptions(protocol: TlsProtocol, serverKeyType?: string): SecureContextOptions {
  const { tlsMinVersion = 'TLSv1.2', tlsCiphers = [] } = protocol
  const maxVersion = protocol.tlsMaxVersion ?? 'TLSv1.3'
  const fitsKey = (suite: string): boolean =>
    serverKeyType === undefined || suite.includes('ECDSA') !== (serverKeyType === 'rsa')
  const suites = (tlsCiphers.length === 0 ? SUITES_1_2 : tlsCiphers).filter(
    (suite) => !SUITES_1_3.includes(suite) && fitsKey(suite),
  )
  if (suites.length === 0 && maxVersion === 'TLSv1.2') {
    const key = serverKeyType === undefined ? '' : ` and an ${serverKeyType.toUpperCase()} key`
    throw new Error(`none of the cipher suites works with TLS 1.2${key}: add one that does, or allow TLS 1.3`)
  }
  return {
    minVersion: suites.length === 0 ? 'TLSv1.3' : tlsMinVersion,
    maxVersion,
    // OpenSSL wants a list for TLS 1.2 even if that version is off.
    ciphers: [...SUITES_1_3, ...(suites.length === 0 ? SUITES_1_2 : suites), SECURITY_LEVEL].join(':'),
    // Certificates are verified after the first handshake, and a second one could bring others.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
  }
}
