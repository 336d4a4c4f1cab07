/**
 * Parses certificates and keys leniently: DER, or PEM with a byte-order mark, UTF-16, any line ending, indentation or
 * surrounding text. OpenSSL silently skips some such files, which would leave a server that trusts no CA.
 */
import { type KeyObject, X509Certificate, createPrivateKey } from 'node:crypto'
import { decodeText } from './text.ts'

export class TlsFileError extends Error {
  override readonly name = 'TlsFileError'
}

/** Returns the certificates in file order, at least one. @throws TlsFileError */
export function certificatesIn(file: Uint8Array): readonly X509Certificate[] {
  try {
    return derIn(file, 'certificate').map((der) => new X509Certificate(der))
  } catch (error) {
    if (error instanceof TlsFileError) throw error
    throw new TlsFileError('the certificate is malformed, or is neither PEM nor DER', { cause: error })
  }
}

/** Returns the first private key in a file. @throws TlsFileError */
export function privateKeyIn(file: Uint8Array): KeyObject {
  const [key = Buffer.alloc(0)] = derIn(file, 'private key')
  for (const type of ['pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      return createPrivateKey({ key, format: 'der', type })
    } catch {
      // Try the next key format.
    }
  }
  throw new TlsFileError('the private key is malformed, or is neither PEM nor DER')
}

/** Puts the certificate for `key` first, as TLS requires. @returns undefined if no certificate matches the key */
export function chainOf(
  key: KeyObject,
  certificates: readonly X509Certificate[],
): readonly X509Certificate[] | undefined {
  const own = certificates.find((certificate) => certificate.checkPrivateKey(key))
  return own === undefined ? undefined : [own, ...certificates.filter((certificate) => certificate !== own)]
}

/** Content kind by PEM label, after any key-type prefix has been removed. */
const contents: Readonly<Record<string, string>> = {
  CERTIFICATE: 'certificate',
  'X509 CERTIFICATE': 'certificate',
  'PRIVATE KEY': 'private key',
  'X509 CRL': 'revocation list',
}

const SEQUENCE = 0x30

/** Returns the DER encoding of each block of the wanted kind, at least one. @throws TlsFileError */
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

/** The certificate's notBefore, in milliseconds since the Unix epoch. */
export function validFromMs(certificate: X509Certificate): number {
  return Date.parse(certificate.validFrom)
}

/** The certificate's notAfter, in milliseconds since the Unix epoch. */
export function validToMs(certificate: X509Certificate): number {
  return Date.parse(certificate.validTo)
}
