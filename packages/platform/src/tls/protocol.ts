/** TLS versions, cipher suites and key exchanges. The defaults are Go's, regardless of Node's version and flags. */
import { constants } from 'node:crypto'
import type { SecureContextOptions } from 'node:tls'

export interface TlsProtocol {
  /** Default: TLS 1.2. */
  readonly tlsMinVersion?: 'TLSv1.2' | 'TLSv1.3'
  /** Default, also for null: TLS 1.3. */
  readonly tlsMaxVersion?: 'TLSv1.2' | 'TLSv1.3' | null
  /** In OpenSSL's names. As in Go, they restrict only TLS 1.2. Default, also if empty: the ECDHE suites. */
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
/** Node defaults to level 2, which rejects RSA keys below 2048 bits. Go accepts them. Bun's BoringSSL has no levels. */
const SECURITY_LEVEL = 'bun' in process.versions ? [] : ['@SECLEVEL=1']

/**
 * OpenSSL's default key exchanges, plus Go's hybrids of ML-KEM and a NIST curve. A server picks from the first tier
 * that the client supports, a client sends key shares for the groups with `*`, and `?` skips a group that is unavailable.
 */
const GROUPS = [
  '?*X25519MLKEM768:?SecP256r1MLKEM768:?SecP384r1MLKEM1024',
  '?*X25519:?secp256r1',
  '?X448:?secp384r1:?secp521r1',
  '?ffdhe2048:?ffdhe3072',
].join('/')
/** That syntax and ML-KEM need OpenSSL 3.5. The client also runs in Bun and Deno, which only claim to have OpenSSL. */
const HAS_HYBRID_GROUPS =
  !('bun' in process.versions || 'deno' in process.versions) &&
  !/^(?:[0-2]|3\.[0-4])\./.test(process.versions.openssl)

/**
 * @param serverKeyType for a listener, the `asymmetricKeyType` of its key
 * @throws Error if no handshake could succeed with these settings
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
    // OpenSSL requires a TLS 1.2 cipher list even when that version is disabled.
    ciphers: [...SUITES_1_3, ...(suites.length === 0 ? SUITES_1_2 : suites), ...SECURITY_LEVEL].join(':'),
    ...(HAS_HYBRID_GROUPS && { ecdhCurve: GROUPS }),
    // Certificates are verified only after the first handshake, and renegotiation could replace them.
    secureOptions: constants.SSL_OP_NO_RENEGOTIATION,
  }
}
