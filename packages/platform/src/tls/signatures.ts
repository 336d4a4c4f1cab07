/** The key types and signature algorithms that Go accepts in certificates. `node:crypto` verifies the signatures. */
import { type KeyObject, constants, createPublicKey, verify } from 'node:crypto'
import { DerReader, Tag } from './der.ts'

type KeyType = 'rsa' | 'ec' | 'ed25519'

/** Keyed by the DER encoding of the algorithm and its parameters. */
const keyTypes: Readonly<Record<string, KeyType>> = {
  '06092a864886f70d0101010500': 'rsa',
  '06072a8648ce3d020106052b81040021': 'ec', // P-224
  '06072a8648ce3d020106082a8648ce3d030107': 'ec', // P-256
  '06072a8648ce3d020106052b81040022': 'ec', // P-384
  '06072a8648ce3d020106052b81040023': 'ec', // P-521
  '06032b6570': 'ed25519',
}

const RSA_BITS_MIN = 1024
const RSA_BITS_MAX = 8192
const UNCOMPRESSED_POINT = 4

export class PublicKey {
  /** SubjectPublicKeyInfo in DER. */
  readonly bytes: Buffer
  readonly problem: string | undefined
  /** The reason if the key is too large for a handshake. Such a key is still allowed in a CA file. */
  readonly sizeProblem: string | undefined
  readonly #type: KeyType | undefined
  /** Created lazily, because that takes longer than verifying a signature. */
  #key: KeyObject | undefined

  constructor(bytes: Buffer) {
    const fields = new DerReader(bytes).enter()
    this.bytes = bytes
    this.#type = keyTypes[fields.read(Tag.Sequence).content.toString('hex')]
    const key = fields.bits()
    const rsa = this.#type === 'rsa' ? readRsaKey(key) : undefined
    this.problem = rsa === undefined ? typeProblem(this.#type, key) : rsaProblem(rsa)
    this.sizeProblem = rsa !== undefined && rsa.bits > RSA_BITS_MAX ? wrongSize(rsa) : undefined
  }

  hasSigned(data: Buffer, { keyType, hash, saltLength }: SignatureAlgorithm, signature: Buffer): boolean {
    if (this.problem !== undefined || keyType !== this.#type) return false
    try {
      const key = (this.#key ??= createPublicKey({ key: this.bytes, format: 'der', type: 'spki' }))
      const padding = saltLength !== undefined && { padding: constants.RSA_PKCS1_PSS_PADDING, saltLength }
      return verify(hash, data, { key, ...padding }, signature)
    } catch {
      return false // the key is malformed
    }
  }
}

function typeProblem(type: KeyType | undefined, key: Buffer): string | undefined {
  if (type === undefined || (type === 'ec' && key[0] !== UNCOMPRESSED_POINT))
    return 'unsupported type of key: use RSA, Ed25519, or ECDSA with P-256, P-384 or P-521'
  return undefined
}

interface RsaKey {
  readonly bits: number
  readonly isValid: boolean
}

function readRsaKey(key: Buffer): RsaKey {
  const numbers = new DerReader(key).enter()
  const [modulus, exponent] = [numbers.integer(), numbers.integer()]
  return { bits: modulus.toString(2).length, isValid: modulus > 0n && exponent >= 3n && exponent < 2n ** 31n }
}

function rsaProblem(key: RsaKey): string | undefined {
  if (!key.isValid) return 'invalid RSA key'
  return key.bits < RSA_BITS_MIN ? wrongSize(key) : undefined
}

function wrongSize({ bits }: RsaKey): string {
  return `the RSA key has ${bits} bits, not ${RSA_BITS_MIN} to ${RSA_BITS_MAX}`
}

export interface SignatureAlgorithm {
  readonly keyType: KeyType
  /** Null for Ed25519, which has a built-in hash. */
  readonly hash: string | null
  /** In bytes, for RSA-PSS. */
  readonly saltLength?: number
}

const algorithms: Readonly<Record<string, SignatureAlgorithm>> = {
  '1.2.840.113549.1.1.11': { keyType: 'rsa', hash: 'sha256' },
  '1.2.840.113549.1.1.12': { keyType: 'rsa', hash: 'sha384' },
  '1.2.840.113549.1.1.13': { keyType: 'rsa', hash: 'sha512' },
  '1.2.840.10045.4.3.2': { keyType: 'ec', hash: 'sha256' },
  '1.2.840.10045.4.3.3': { keyType: 'ec', hash: 'sha384' },
  '1.2.840.10045.4.3.4': { keyType: 'ec', hash: 'sha512' },
}
const ED25519 = '1.3.101.112'
const RSA_PSS = '1.2.840.113549.1.1.10'
const MGF1 = '1.2.840.113549.1.1.8'
const pssHashBits: Readonly<Record<string, number>> = {
  '2.16.840.1.101.3.4.2.1': 256,
  '2.16.840.1.101.3.4.2.2': 384,
  '2.16.840.1.101.3.4.2.3': 512,
}

/** Parses an AlgorithmIdentifier. @returns undefined for an unacceptable algorithm, such as one with SHA-1 */
export function readSignatureAlgorithm(fields: DerReader): SignatureAlgorithm | undefined {
  const id = fields.objectId()
  if (id === ED25519) return fields.nextTag === undefined ? { keyType: 'ed25519', hash: null } : undefined
  if (id !== RSA_PSS) return algorithms[id]
  // Go requires the same hash for the message and the mask, and a salt as long as that hash.
  const parameters = fields.enter()
  if (!parameters.isNext(0xa0)) return undefined
  const hash = parameters.enter(0xa0).enter().objectId()
  const bits = pssHashBits[hash]
  if (bits === undefined || !parameters.isNext(0xa1)) return undefined
  const mask = parameters.enter(0xa1).enter()
  if (mask.objectId() !== MGF1 || mask.enter().objectId() !== hash || !parameters.isNext(0xa2))
    return undefined
  if (parameters.enter(0xa2).limit() !== bits / 8 || parameters.isNext(0xa3)) return undefined
  return { keyType: 'rsa', hash: `sha${bits}`, saltLength: bits / 8 }
}
