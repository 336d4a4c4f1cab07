// The features, and the combinations that are run. A test checks that they cover every pair of values.

export const factors = {
  audit: ['on', 'off'],
  auth: ['off', 'simple', 'jwt'],
  /** Where TLS is terminated. */
  tls: ['off', 'member', 'processes'],
  proxy: ['off', 'gateway', 'grpc-proxy'],
  /** The role of the member that receives the requests. */
  role: ['leader', 'follower', 'learner'],
  /** JSON includes WebSockets, for streams. */
  wire: ['gRPC', 'JSON'],
} as const

export type Factor = keyof typeof factors

export type Features = { readonly [Name in Factor]: (typeof factors)[Name][number] }

/**
 * Grouped by token type, with one cluster per group, because starting and warming up members takes most of the time.
 * The learner is promoted for the first case that needs a voter, so the learner cases come first, and must agree on
 * `audit`.
 */
export const cases: Readonly<Record<'simple' | 'jwt', readonly Features[]>> = {
  simple: [
    { audit: 'on', auth: 'simple', tls: 'processes', proxy: 'off', role: 'learner', wire: 'JSON' },
    { audit: 'on', auth: 'off', tls: 'off', proxy: 'grpc-proxy', role: 'learner', wire: 'gRPC' },
    { audit: 'on', auth: 'simple', tls: 'processes', proxy: 'grpc-proxy', role: 'follower', wire: 'gRPC' },
    { audit: 'on', auth: 'simple', tls: 'off', proxy: 'off', role: 'leader', wire: 'JSON' },
    { audit: 'off', auth: 'simple', tls: 'member', proxy: 'gateway', role: 'follower', wire: 'JSON' },
    { audit: 'on', auth: 'off', tls: 'off', proxy: 'gateway', role: 'follower', wire: 'gRPC' },
    { audit: 'on', auth: 'off', tls: 'member', proxy: 'grpc-proxy', role: 'leader', wire: 'gRPC' },
  ],
  jwt: [
    { audit: 'off', auth: 'jwt', tls: 'member', proxy: 'gateway', role: 'learner', wire: 'gRPC' },
    { audit: 'on', auth: 'jwt', tls: 'processes', proxy: 'gateway', role: 'leader', wire: 'JSON' },
    { audit: 'off', auth: 'jwt', tls: 'off', proxy: 'grpc-proxy', role: 'leader', wire: 'gRPC' },
    { audit: 'on', auth: 'jwt', tls: 'member', proxy: 'off', role: 'follower', wire: 'gRPC' },
    { audit: 'off', auth: 'off', tls: 'processes', proxy: 'off', role: 'follower', wire: 'JSON' },
  ],
}
