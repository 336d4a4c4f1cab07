// The features, and the combinations that are run. A test checks that they cover every pair of values.

export const factors = {
  audit: ['on', 'off'],
  auth: ['off', 'simple', 'jwt'],
  /** A shared port serves both http and https. */
  tls: ['off', 'shared port', 'own port'],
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
    { audit: 'on', auth: 'simple', tls: 'own port', proxy: 'off', role: 'learner', wire: 'JSON' },
    { audit: 'on', auth: 'off', tls: 'off', proxy: 'grpc-proxy', role: 'learner', wire: 'gRPC' },
    { audit: 'on', auth: 'simple', tls: 'own port', proxy: 'grpc-proxy', role: 'follower', wire: 'gRPC' },
    { audit: 'on', auth: 'simple', tls: 'off', proxy: 'off', role: 'leader', wire: 'JSON' },
    { audit: 'off', auth: 'simple', tls: 'shared port', proxy: 'gateway', role: 'follower', wire: 'JSON' },
    { audit: 'on', auth: 'off', tls: 'off', proxy: 'gateway', role: 'follower', wire: 'gRPC' },
    { audit: 'on', auth: 'off', tls: 'shared port', proxy: 'grpc-proxy', role: 'leader', wire: 'gRPC' },
  ],
  jwt: [
    { audit: 'off', auth: 'jwt', tls: 'shared port', proxy: 'gateway', role: 'learner', wire: 'gRPC' },
    { audit: 'on', auth: 'jwt', tls: 'own port', proxy: 'gateway', role: 'leader', wire: 'JSON' },
    { audit: 'off', auth: 'jwt', tls: 'off', proxy: 'grpc-proxy', role: 'leader', wire: 'gRPC' },
    { audit: 'on', auth: 'jwt', tls: 'shared port', proxy: 'off', role: 'follower', wire: 'gRPC' },
    { audit: 'off', auth: 'off', tls: 'own port', proxy: 'off', role: 'follower', wire: 'JSON' },
  ],
}
