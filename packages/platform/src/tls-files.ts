/**
 * Parses certificates and keys leniently: DER, or PEM with a byte-order mark of UTF-8 or UTF-16, any line ending,
 * indentation or surrounding text. OpenSSL silently skips some such files, which would leave a server that trusts no CA.
 */
import { type KeyObject, X509Certificate, createPrivateKey } from 'node:crypto'
import { TextError, decodeText } from './text.ts'

export class TlsFileError extends Error {
  override readonly name = 'TlsFileError'
}

/** Returns the certificates in file order, at least one. @throws TlsFileError, TextError */
export function certificatesIn(file: Uint8Array): readonly X509Certificate[] {
  try {
    return derIn(file, 'certificate').map((der) => new X509Certificate(der))
  } catch (error) {
    if (error instanceof TlsFileError || error instanceof TextError) throw error
    throw new TlsFileError('the certificate is malformed, or is neither PEM nor DER', { cause: error })
  }
}

/** Returns the first private key in a file. @throws TlsFileError, TextError */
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
const BEGIN = '-----BEGIN '
/** Matches a block, or any other text up to the end of its line. As in etcd, a block that is commented out is therefore text. */
const BLOCK_OR_TEXT = /-----BEGIN ([A-Z0-9 ]+)-----(?:((?:(?!-----BEGIN )[^])*?)-----END \1-----)?|[!-~].*/g

/** The text in which to search for PEM blocks, or undefined for DER. @throws TextError */
function pemTextOf(file: Uint8Array): string | undefined {
  const bytes = Buffer.from(file)
  if (!bytes.includes(BEGIN)) return file[0] === SEQUENCE ? undefined : decodeText(file)
  // etcd skips any bytes around the blocks, so these need not be text. But they must not hide a block, which `>>` of
  // Windows PowerShell appends in UTF-16.
  const text = bytes.toString('latin1')
  const hiddenAt = text.indexOf(BEGIN.split('').join('\0'))
  if (hiddenAt >= 0) throw new TextError(text.slice(0, hiddenAt).split('\n').length, 'nul')
  return text
}

interface PemBlock {
  readonly label: string
  /** Undefined if the block is truncated. */
  readonly body: string | undefined
}

/** The blocks of a PEM file, or undefined for DER. @throws TextError */
export function pemBlocksIn(file: Uint8Array): PemBlock[] | undefined {
  const text = pemTextOf(file)
  if (text === undefined) return undefined
  return [...text.matchAll(BLOCK_OR_TEXT)].flatMap(([, label, body]) => (label ? { label, body } : []))
}

/** Other malformed blocks are skipped, as in etcd. Skipping a revocation list would admit the clients that it revokes. */
function checkRevocationLists(file: Uint8Array, blocks: readonly PemBlock[]): void {
  const lists = blocks.filter(({ label }) => label === 'X509 CRL')
  if (lists.some(({ body }) => body === undefined))
    throw new TlsFileError('a revocation list is truncated: it has no END line')
  const text = pemTextOf(file)!
  const endCount = text.match(/^[ \t]*-----END X509 CRL-----/gm)?.length ?? 0
  const lastLine = text.slice(text.lastIndexOf('\n') + 1)
  const isCutOff = lastLine !== '' && `${BEGIN}X509 CRL-----`.startsWith(lastLine)
  if (endCount > lists.length || isCutOff)
    throw new TlsFileError('a revocation list has a malformed BEGIN line')
}

/** Returns the DER encoding of each block of the wanted kind, at least one. @throws TlsFileError, TextError */
export function derIn(
  file: Uint8Array,
  wanted: 'certificate' | 'private key' | 'revocation list',
): readonly Buffer[] {
  if (file.length === 0) throw new TlsFileError('the file is empty')
  const all = pemBlocksIn(file)
  if (all === undefined) return [Buffer.from(file)]
  if (wanted === 'revocation list') checkRevocationLists(file, all)
  const blocks = all.flatMap(({ label, body }) => {
    const plain = label.replace(/^.*(?=PRIVATE KEY$)/, '')
    const content = contents[plain] ?? plain.toLowerCase()
    return body === undefined ? [] : { content, label, body }
  })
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
