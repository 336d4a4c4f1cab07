// The features, and the combinations of them that are run. A test checks that every two values meet in one of these.

export const factors = {
  audit: ['on', 'off'],
  auth: ['off', 'simple', 'jwt'],
  /** Where TLS ends. */
  tls: ['off', 'member', 'processes'],
  proxy: ['off', 'gateway', 'grpc-proxy'],
  /** Of the member that is called. */
  role: ['leader', 'follower', 'learner'],
} as const

export type Factor = keyof typeof factors

export type Features = { readonly [Name in Factor]: (typeof factors)[Name][number] }

/** Outside CI, only the first two run. */
export const cases: readonly Features[] = [
  { audit: 'on', auth: 'simple', tls: 'processes', proxy: 'grpc-proxy', role: 'follower' },
  { audit: 'on', auth: 'off', tls: 'off', proxy: 'gateway', role: 'follower' },
  { audit: 'on', auth: 'simple', tls: 'off', proxy: 'off', role: 'leader' },
  { audit: 'off', auth: 'simple', tls: 'member', proxy: 'gateway', role: 'follower' },
  { audit: 'off', auth: 'off', tls: 'processes', proxy: 'off', role: 'follower' },
  { audit: 'on', auth: 'off', tls: 'member', proxy: 'grpc-proxy', role: 'leader' },
  { audit: 'on', auth: 'jwt', tls: 'processes', proxy: 'gateway', role: 'leader' },
  { audit: 'off', auth: 'jwt', tls: 'off', proxy: 'grpc-proxy', role: 'leader' },
  { audit: 'on', auth: 'jwt', tls: 'member', proxy: 'off', role: 'follower' },
  { audit: 'on', auth: 'simple', tls: 'processes', proxy: 'off', role: 'learner' },
  { audit: 'on', auth: 'jwt', tls: 'member', proxy: 'gateway', role: 'learner' },
  { audit: 'off', auth: 'off', tls: 'off', proxy: 'grpc-proxy', role: 'learner' },
]
