import { quote } from '@etcd-ts/api'
import { ConfigError } from './errors.ts'
import type { ServerConfig, TlsVersion } from './server-config.ts'

/**
 * Reads `--tls-min-version` and `--tls-max-version`; either may be empty.
 *
 * @throws ConfigError if they contradict each other or the cipher suites
 */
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
