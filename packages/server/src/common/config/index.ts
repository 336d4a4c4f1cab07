export type { AuthToken } from './auth-token.ts'
export type { AutoCompaction } from './auto-compaction.ts'
export { opensslCiphers, tlsVersions } from './tls-protocol.ts'
export { ConfigError, systemErrorText, type Note } from './diagnostics.ts'
export { misleadingVariable } from './environment.ts'
export { describeFeatures, type Features } from './feature-gates.ts'
export {
  defaultLogSettings,
  isLogFile,
  type LogLevel,
  type LogRotation,
  type LogSettings,
} from './log-settings.ts'
export { type FlagOptions, isLogOption, readMemberOptions } from './member-options.ts'
export { ineffectiveProxyFlags } from './proxy-flags.ts'
export { withoutSecrets } from './secret-arguments.ts'
export { parseServerArguments, type ServerArguments } from './server-arguments.ts'
export {
  type DiscoveryConfig,
  type ServerConfig,
  type TlsConfig,
  noTls,
  requiresCertificate,
} from './server-config.ts'
export {
  formatInitialCluster,
  isSecure,
  isUnix,
  parseInitialCluster,
  parseUrl,
  parseUrlList,
  socketPath,
  withHost,
  type EndpointUrl,
  type InitialCluster,
  type UrlScheme,
} from '@etcd-ts/data-dir'
export { type ProxyArguments, type ProxyValues, parseProxyArguments } from './subcommands.ts'
export { clientsUseTls } from './tls-files.ts'
export { MIN_CLUSTER_VERSION, platformName, RUNTIME_VERSION } from './version.ts'
export { FROM_MEMBERS } from './validate.ts'
export { looksMistyped } from './prefix-rules.ts'
