/**
 * Certificates and keys as people save them: PEM with a byte-order mark, in UTF-16, with any line ends, indented, with text
 * around it, or DER. OpenSSL skips some of these files without a word, and a server then trusts nobody.
 */
import { type KeyObject, X509Certificate, createPrivateKey } from 'node:crypto'
import { decodeText } from './text.ts'

/** Why a file is not the one that is needed. */
export class TlsFileError extends Error {
  override readonly name = 'TlsFileError'
}

/** The certificates of a file, in its order; at least one. @throws TlsFileError */
export function certificatesIn(file: Uint8Array): readonly X509Certificate[] {
  try {
    return derIn(file, 'certificate').map((der) => new X509Certificate(der))
  } catch (error) {
    if (error instanceof TlsFileError) throw error
    throw new TlsFileError('the certificate is damaged, or neither in PEM nor in DER', { cause: error })
  }
}

/** The first private key of a file. @throws TlsFileError */
export function privateKeyIn(file: Uint8Array): KeyObject {
  const [key = Buffer.alloc(0)] = derIn(file, 'private key')
  for (const type of ['pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      return createPrivateKey({ key, format: 'der', type })
    } catch {
      // It is a key of another type, or none.
    }
  }
  throw new TlsFileError('the private key is damaged, or neither in PEM nor in DER')
}

/**
 * The chain that goes with a key: its own certificate first, as TLS sends it, whatever the order in the file.
 *
 * @returns undefined when none of them belongs to the key
 */
export function chainOf(
  key: KeyObject,
  certificates: readonly X509Certificate[],
): readonly X509Certificate[] | undefined {
  const own = certificates.find((certificate) => certificate.checkPrivateKey(key))
  return own === undefined ? undefined : [own, ...certificates.filter((certificate) => certificate !== own)]
}

/** By the labels of PEM blocks, without the kind of a key. */
const contents: Readonly<Record<string, string>> = {
  CERTIFICATE: 'certificate',
  'X509 CERTIFICATE': 'certificate',
  'PRIVATE KEY': 'private key',
  'X509 CRL': 'revocation list',
}

const SEQUENCE = 0x30

/**
 * The blocks of one kind in a file, in DER; at least one.
 *
 * @throws TlsFileError
 */
export function derIn(
  file: Uint8Array,
  wanted: 'certificate' | 'private key' | 'revocation list',
): readonly Buffer[] {
  if (file.length === 0) throw new TlsFileError('the file is empty')
  if (file[0] === SEQUENCE && !Buffer.from(file).includes('-----BEGIN ')) return [Buffer.from(file)]
  const isUtf16 = file.subarray(0, 4).includes(0) || (file[0] ?? 0) >= 0xfe
  const text = isUtf16 ? decodeText(file) : Buffer.from(file).toString('latin1')
  const blocks = [...text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----(.*?)-----END \1-----/gs)].map(
    ([, label = '', body = '']) => {
      const plain = label.replace(/^.*(?=PRIVATE KEY$)/, '')
      return { content: contents[plain] ?? plain.toLowerCase(), label, body }
    },
  )
  const found = blocks.filter(({ content }) => content === wanted)
  if (found.length === 0) {
    const [first] = blocks
    const seen = first === undefined ? `found no ${wanted}` : `found a ${first.content}, expected a ${wanted}`
    throw new TlsFileError(seen)
  }
  if (found.some(({ label, body }) => `${label}${body}`.includes('ENCRYPTED')))
    throw new TlsFileError('the key has a passphrase: remove it with `openssl pkey`')
  return found.map(({ body }) => Buffer.from(body, 'base64'))
}

/** The first moment at which a certificate is valid, in milliseconds since the Unix epoch. */
export function validFromMs(certificate: X509Certificate): number {
  return Date.parse(certificate.validFrom)
}

/** The last one. */
export function validToMs(certificate: X509Certificate): number {
  return Date.parse(certificate.validTo)
}
