/** Generates arbitrary certificates and CRLs, including ones that standard tools would not produce. */
import {
  type KeyObject,
  constants,
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  generatePrimeSync,
  sign,
} from 'node:crypto'

export function der(tag: number, ...parts: readonly (Buffer | string)[]): Buffer {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)))
  const { length } = body
  const size = length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.of(tag, ...size), body])
}

export const sequence = (...parts: readonly Buffer[]): Buffer => der(0x30, ...parts)
export const integer = (value: number, tag = 0x02): Buffer =>
  der(tag, Math.abs(value) < 0x80 ? Buffer.of(value) : Buffer.of(value >> 8, value))
export const TRUE = der(0x01, Buffer.of(0xff))

export function oid(id: string): Buffer {
  const [first = 0, second = 0, ...rest] = id.split('.').map(Number)
  const digits = (part: number, mark = 0): number[] => [
    ...(part < 0x80 ? [] : digits(part >> 7, 0x80)),
    (part & 0x7f) | mark,
  ]
  return der(0x06, Buffer.from([40 * first + second, ...rest].flatMap((part) => digits(part))))
}

/** @param tag the type of the strings; default: UTF8String */
export function commonNames(names: readonly (string | Buffer)[], tag = 0x0c): Buffer {
  return sequence(...names.map((name) => der(0x31, sequence(oid('2.5.4.3'), der(tag, name)))))
}

export function pem(label: string, bytes: Buffer): string {
  return `-----BEGIN ${label}-----\n${bytes.toString('base64').replace(/.{1,64}/g, '$&\n')}-----END ${label}-----\n`
}

const keys = new Map<string, KeyObject>()

/**
 * Returns a cached key, because generating one is slow.
 * @param kind a curve name, `ed25519`, `ed448`, or `rsa` followed by the bits
 * @param owner each owner gets its own key of a kind, except for RSA
 */
export function keyOf(kind: string, owner: string): KeyObject {
  const id = kind.startsWith('rsa') ? kind : `${kind} ${owner}`
  const make = (): { privateKey: KeyObject } => {
    if (kind === 'rsa8400') return { privateKey: hugeRsaKey() }
    if (kind.startsWith('rsa')) return generateKeyPairSync('rsa', { modulusLength: Number(kind.slice(3)) })
    if (kind === 'ed25519') return generateKeyPairSync('ed25519')
    return kind === 'ed448' ? generateKeyPairSync('ed448') : generateKeyPairSync('ec', { namedCurve: kind })
  }
  if (!keys.has(id)) keys.set(id, make().privateKey)
  return keys.get(id)!
}

/** Two primes of this size would take minutes to find, so each factor is a product of 21 small ones. */
function hugeRsaKey(): KeyObject {
  const e = 65537n
  const primes = Array.from({ length: 42 }, () =>
    generatePrimeSync(200, { bigint: true, add: 2n * e, rem: 3n }),
  )
  const product = (factors: bigint[]): bigint => factors.reduce((a, b) => a * b)
  const inverse = (a: bigint, m: bigint): bigint => (a === 1n ? 1n : m - (m * inverse(m % a, a) - 1n) / a)
  const exponent = (factors: bigint[]): bigint => inverse(e, product(factors.map((prime) => prime - 1n)))
  const [first, second] = [primes.slice(0, 21), primes.slice(21)]
  const [p, q] = [product(first), product(second)]
  const numbers = {
    n: p * q,
    e,
    d: exponent(primes),
    p,
    q,
    dp: exponent(first),
    dq: exponent(second),
    qi: inverse(q % p, p),
  }
  const encoded = Object.entries(numbers).map(([name, number]) => {
    const hex = number.toString(16)
    return [name, Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex').toString('base64url')] as const
  })
  return createPrivateKey({ format: 'jwk', key: { kty: 'RSA', ...Object.fromEntries(encoded) } })
}

export interface Draft {
  subject: Buffer
  key: KeyObject
  version: number
  serial: number
  /** The validity period, in days from now. */
  days: readonly [from: number, to: number]
  /** Keyed by OID. To repeat an extension, append a space and a suffix to its OID. */
  extensions: Record<string, { value: Buffer; isCritical?: boolean } | undefined>
  /** The signature's hash algorithm. */
  hash: 'md5' | 'sha1' | 'sha224' | 'sha256' | 'sha384' | 'sha512'
  /** The salt length in bytes. If set, an RSA key signs with PSS and SHA-256. */
  salt?: number
  /** Default: the subject and the key of the issuer. */
  issuerName?: Buffer
  signingKey?: KeyObject
}

function time(days: number): Buffer {
  const text = new Date(Date.now() + days * 86_400_000).toISOString().replace(/\.\d+|[-:T]/g, '')
  return text < '2050' ? der(0x17, text.slice(2)) : der(0x18, text)
}

function algorithmOf(
  { asymmetricKeyType: type }: KeyObject,
  { hash, salt }: Pick<Draft, 'hash' | 'salt'>,
): Buffer {
  if (type === 'ed25519' || type === 'ed448')
    return sequence(oid(type === 'ed448' ? '1.3.101.113' : '1.3.101.112'))
  const ecdsa = { md5: '9', sha1: '1', sha224: '3.1', sha256: '3.2', sha384: '3.3', sha512: '3.4' }
  if (type === 'ec') return sequence(oid(`1.2.840.10045.4.${ecdsa[hash]}`))
  const rsa = { md5: 4, sha1: 5, sha224: 14, sha256: 11, sha384: 12, sha512: 13 }
  if (salt === undefined) return sequence(oid(`1.2.840.113549.1.1.${rsa[hash]}`), der(0x05))
  const sha256 = sequence(oid('2.16.840.1.101.3.4.2.1'), der(0x05))
  const mask = sequence(oid('1.2.840.113549.1.1.8'), sha256)
  return sequence(
    oid('1.2.840.113549.1.1.10'),
    sequence(der(0xa0, sha256), der(0xa1, mask), der(0xa2, integer(salt))),
  )
}

function signed(fields: Buffer, key: KeyObject, how: Pick<Draft, 'hash' | 'salt'>): Buffer {
  const type = key.asymmetricKeyType!
  const pss = type === 'rsa' &&
    how.salt !== undefined && { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength: how.salt }
  const signature = sign(type.startsWith('ed') ? null : how.hash, fields, { key, ...pss })
  return sequence(fields, algorithmOf(key, how), der(0x03, Buffer.of(0), signature))
}

const publicKeys = new Map<KeyObject, Buffer>()

/** @returns PEM */
export function issue(draft: Draft, issuer: Draft): string {
  const { key, signingKey = issuer.key, issuerName = issuer.subject, version } = draft
  if (!publicKeys.has(key)) publicKeys.set(key, createPublicKey(key).export({ type: 'spki', format: 'der' }))
  const extensions = Object.entries(draft.extensions).flatMap(([id, extension]) =>
    extension === undefined
      ? []
      : [
          sequence(
            oid(id.replace(/ .*/, '')),
            ...(extension.isCritical ? [TRUE] : []),
            der(0x04, extension.value),
          ),
        ],
  )
  const fields = sequence(
    ...(version === 1 ? [] : [der(0xa0, integer(version - 1))]),
    integer(draft.serial),
    algorithmOf(signingKey, draft),
    issuerName,
    sequence(...draft.days.map(time)),
    draft.subject,
    publicKeys.get(key)!,
    ...(version === 3 && extensions.length > 0 ? [der(0xa3, sequence(...extensions))] : []),
  )
  return pem('CERTIFICATE', signed(fields, signingKey, draft))
}

/** @returns DER, the only form that etcd reads */
export function revocationList(serial: number): Buffer {
  const key = keyOf('P-256', 'list')
  const how = { hash: 'sha256' } as const
  const revoked = sequence(sequence(integer(serial), time(-1)))
  return signed(
    sequence(integer(1), algorithmOf(key, how), commonNames(['list']), time(-1), time(1), revoked),
    key,
    how,
  )
}
