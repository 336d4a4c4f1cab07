import { quote } from '@etcd-ts/api'
import { ConfigError } from './diagnostics.ts'
import type { ServerConfig, TlsVersion } from './server-config.ts'

/**
 * Maps the names that `--cipher-suites` accepts to OpenSSL's. Null marks a suite that Node no longer supports: old
 * configurations may list it, but it is never negotiated.
 */
const suites: Readonly<Record<string, string | null>> = {
  TLS_RSA_WITH_RC4_128_SHA: null,
  TLS_RSA_WITH_3DES_EDE_CBC_SHA: null,
  TLS_RSA_WITH_AES_128_CBC_SHA: 'AES128-SHA',
  TLS_RSA_WITH_AES_256_CBC_SHA: 'AES256-SHA',
  TLS_RSA_WITH_AES_128_CBC_SHA256: 'AES128-SHA256',
  TLS_RSA_WITH_AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  TLS_RSA_WITH_AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_RC4_128_SHA: null,
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: 'ECDHE-ECDSA-AES128-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: 'ECDHE-ECDSA-AES256-SHA',
  TLS_ECDHE_RSA_WITH_RC4_128_SHA: null,
  TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA: null,
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: 'ECDHE-RSA-AES128-SHA',
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: 'ECDHE-RSA-AES256-SHA',
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: 'ECDHE-ECDSA-AES128-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: 'ECDHE-RSA-AES128-SHA256',
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: 'ECDHE-RSA-AES128-GCM-SHA256',
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: 'ECDHE-RSA-AES256-GCM-SHA384',
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: 'ECDHE-ECDSA-AES256-GCM-SHA384',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-RSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: 'ECDHE-ECDSA-CHACHA20-POLY1305',
  TLS_AES_128_GCM_SHA256: 'TLS_AES_128_GCM_SHA256',
  TLS_AES_256_GCM_SHA384: 'TLS_AES_256_GCM_SHA384',
  TLS_CHACHA20_POLY1305_SHA256: 'TLS_CHACHA20_POLY1305_SHA256',
}

/** Converts cipher suite names to those of `node:tls`. @throws ConfigError for an unknown name */
export function opensslCiphers(names: readonly string[]): readonly string[] {
  const ciphers = names.map((name) => {
    const cipher = Object.hasOwn(suites, name) ? suites[name] : undefined
    if (cipher === undefined) throw new ConfigError(`unexpected TLS cipher suite ${quote(name)}`)
    return cipher
  })
  const available = ciphers.filter((cipher) => cipher !== null)
  // An empty list would enable the default suites. Listing only a TLS 1.3 suite leaves none for TLS 1.2.
  return available.length === 0 && names.length > 0 ? ['TLS_AES_128_GCM_SHA256'] : available
}

/** Either version may be empty. @throws ConfigError if they conflict with each other or with the cipher suites */
export function tlsVersions(
  min: string,
  max: string,
  cipherSuites: readonly string[],
): Pick<ServerConfig, 'tlsMinVersion' | 'tlsMaxVersion'> {
  const versions = { tlsMinVersion: versionOf(min) ?? 'TLSv1.2', tlsMaxVersion: versionOf(max) }
  if (min === 'TLS1.3' && max === 'TLS1.2') {
    throw new ConfigError(`min version (${min}) is greater than max version (${max})`)
  }
  if (min === 'TLS1.3' && cipherSuites.length > 0) {
    throw new ConfigError('cipher suites cannot be configured when only TLS1.3 is enabled')
  }
  return versions
}

function versionOf(text: string): TlsVersion | null {
  if (text === '') return null
  if (text === 'TLS1.2') return 'TLSv1.2'
  if (text === 'TLS1.3') return 'TLSv1.3'
  throw new ConfigError(`unexpected TLS version ${quote(text)} (must be one of: TLS1.2, TLS1.3)`)
}
