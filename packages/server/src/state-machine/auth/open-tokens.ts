import { type KeyObject, createPublicKey, createSecretKey } from 'node:crypto'
import { join } from 'node:path'
import { ApiError } from '@etcd-ts/api'
import { type Disk, decodeText, privateKeyIn } from '@etcd-ts/platform'
import { type AuthToken, type ServerConfig, systemErrorText } from '../../common/config/index.ts'
import { JwtTokens } from './jwt-tokens.ts'
import { SimpleTokens, type SimpleTokensParts } from './simple-tokens.ts'
import { Tokens } from './tokens.ts'

export interface OpenTokensParts extends Omit<SimpleTokensParts, 'ttlSeconds' | 'tokenPath'> {
  readonly memberDirectory: string
  readonly config: Pick<ServerConfig, 'authToken' | 'authTokenTtlSeconds'>
}

type Jwt = Extract<AuthToken, { readonly kind: 'jwt' }>

/** Creates the token provider selected by `--auth-token`. @throws Error naming the file if a key is unusable */
export function openTokens(parts: OpenTokensParts): Tokens {
  const { authToken, authTokenTtlSeconds: ttlSeconds } = parts.config
  if (authToken.kind === 'simple')
    return new SimpleTokens({ ...parts, ttlSeconds, tokenPath: join(parts.memberDirectory, 'tokens') })
  if (authToken.kind === 'none') return new NoTokens()
  const keys = keysOf(authToken, parts.disk)
  if (keys.signingKey !== undefined && authToken.ttlMs < TTL_MS_MIN)
    throw new Error('--auth-token: ttl must be at least 1s, or tokens expire as they are issued')
  return new JwtTokens({ ...parts, ...authToken, ...keys })
}

/** Issues no tokens. Clients can authenticate only by certificate. */
class NoTokens extends Tokens {
  override issue(): never {
    throw new ApiError('authFailed')
  }

  override requesterOf(): undefined {
    return undefined
  }
}

const keyTypes: Readonly<Record<string, string>> = {
  RS256: 'rsa',
  RS384: 'rsa',
  RS512: 'rsa',
  PS256: 'rsa',
  PS384: 'rsa',
  PS512: 'rsa',
  ES256: 'ec prime256v1',
  ES384: 'ec secp384r1',
  ES512: 'ec secp521r1',
  EdDSA: 'ed25519',
}

/** RFC 7518 requires at least this size, and the library does not sign with a smaller key. */
const RSA_BITS_MIN = 2048
/** `exp` is rounded down to a whole second. */
const TTL_MS_MIN = 1000

function typeOf({ asymmetricKeyType, asymmetricKeyDetails }: KeyObject): string | undefined {
  const curve = asymmetricKeyDetails?.namedCurve
  return curve === undefined ? asymmetricKeyType : `${asymmetricKeyType} ${curve}`
}

function checkKey(key: KeyObject, signMethod: string): void {
  const needed = keyTypes[signMethod]
  if (typeOf(key) !== needed)
    throw new Error(`found a key of the type ${typeOf(key)}, but ${signMethod} needs ${needed}`)
  if (key.symmetricKeySize === 0) throw new Error('the file is empty')
  const bits = key.asymmetricKeyDetails?.modulusLength ?? RSA_BITS_MIN
  if (bits < RSA_BITS_MIN)
    throw new Error(`the key has ${bits} bits, but ${signMethod} needs at least ${RSA_BITS_MIN}`)
}

function keysOf(
  { signMethod, privateKeyFile, publicKeyFile }: Jwt,
  disk: Pick<Disk, 'readFile'>,
): { readonly signingKey: KeyObject | undefined; readonly verifyingKey: KeyObject } {
  const read = (option: string, path: string, parse: (file: Uint8Array) => KeyObject): KeyObject => {
    try {
      const key = parse(disk.readFile(path))
      checkKey(key, signMethod)
      return key
    } catch (error) {
      throw new Error(`--auth-token ${option}=${path}: ${systemErrorText(error)}`, { cause: error })
    }
  }
  if (privateKeyFile === '' && (publicKeyFile === '' || signMethod.startsWith('HS')))
    throw new Error(`--auth-token: ${signMethod} needs a key: priv-key=FILE`)
  if (signMethod.startsWith('HS')) {
    const secret = read('priv-key', privateKeyFile, (file) => createSecretKey(file))
    return { signingKey: secret, verifyingKey: secret }
  }
  const signingKey = privateKeyFile === '' ? undefined : read('priv-key', privateKeyFile, privateKeyIn)
  const verifyingKey =
    publicKeyFile === ''
      ? createPublicKey(signingKey as KeyObject)
      : read('pub-key', publicKeyFile, (file) => createPublicKey(decodeText(file)))
  if (signingKey !== undefined && !createPublicKey(signingKey).equals(verifyingKey))
    throw new Error(`--auth-token: pub-key=${publicKeyFile} does not match priv-key=${privateKeyFile}`)
  return { signingKey, verifyingKey }
}
