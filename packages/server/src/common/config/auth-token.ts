import { parseDuration } from '@etcd-ts/api'
import { ConfigError } from './diagnostics.ts'

export type AuthToken =
  | { readonly kind: 'none' }
  | { readonly kind: 'simple' }
  | {
      readonly kind: 'jwt'
      /** A JWS algorithm that etcd supports, such as RS256. */
      readonly signMethod: string
      /** Paths of PEM files, or of raw secrets for the HS algorithms; empty if not set. */
      readonly publicKeyFile: string
      readonly privateKeyFile: string
      readonly ttlMs: number
    }

const SIGN_METHODS = /^(?:(?:RS|PS|ES|HS)(?:256|384|512)|EdDSA)$/
const JWT_TTL_MS = 5 * 60 * 1000

/** Parses `--auth-token`: a type, then comma-separated options, which `simple` ignores. @throws ConfigError */
export function parseAuthToken(text: string): AuthToken {
  const invalid = new ConfigError('auth: invalid auth options')
  const [kind, ...entries] = text.split(',')
  const options = new Map<string, string>()
  for (const entry of entries) {
    const equals = entry.indexOf('=')
    const name = entry.slice(0, equals)
    if (equals < 0 || options.has(name)) throw invalid
    options.set(name, entry.slice(equals + 1))
  }
  if (kind === '') return { kind: 'none' }
  if (kind === 'simple') return { kind }
  const signMethod = options.get('sign-method') ?? ''
  if (kind !== 'jwt' || !SIGN_METHODS.test(signMethod)) throw invalid
  return {
    kind,
    signMethod,
    publicKeyFile: options.get('pub-key') ?? '',
    privateKeyFile: options.get('priv-key') ?? '',
    ttlMs: readTtl(options.get('ttl') ?? '', invalid),
  }
}

function readTtl(text: string, invalid: ConfigError): number {
  if (text === '') return JWT_TTL_MS
  try {
    return Number(parseDuration(text)) / 1e6
  } catch {
    throw invalid // etcd does not report the cause either
  }
}
