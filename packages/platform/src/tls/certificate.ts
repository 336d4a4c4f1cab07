/**
 * A parsed X.509 certificate (RFC 5280 section 4.1). Node's `X509Certificate` exposes neither key usages nor
 * constraints.
 *
 *     Certificate    ::= SEQUENCE { tbsCertificate, signatureAlgorithm, signature BIT STRING }
 *     tbsCertificate ::= SEQUENCE { [0] version?, serial INTEGER, signatureAlgorithm, issuer, validity, subject,
 *                                   subjectPublicKeyInfo, [1] issuerId?, [2] subjectId?, [3] extensions? }
 */
import { CERTIFICATE_REJECTED, messageOf } from '../error-texts.ts'
import { DerReader, Tag, expectDer } from './der.ts'
import { type DistinguishedName, readName } from './distinguished-name.ts'
import { type Extensions, readExtensions } from './extensions.ts'
import { PublicKey, type SignatureAlgorithm, readSignatureAlgorithm } from './signatures.ts'

export interface Certificate extends Readonly<Extensions> {
  /** The whole certificate in DER. */
  readonly bytes: Buffer
  /** 1, 2 or 3. */
  readonly version: number
  readonly serial: bigint
  readonly subject: DistinguishedName
  readonly issuer: DistinguishedName
  /** In milliseconds since the Unix epoch. Both bounds are inclusive. */
  readonly validFromMs: number
  readonly validToMs: number
  readonly publicKey: PublicKey
  /** The encoded tbsCertificate, which the signature covers. */
  readonly signed: Buffer
  /** Undefined if the algorithm is unsupported or insecure. */
  readonly signatureAlgorithm: SignatureAlgorithm | undefined
  readonly signature: Buffer
}

/** The message gives the cause, in Go's wording where possible, and identifies the rejected certificate. */
export class CertificateError extends Error {
  override readonly name = 'CertificateError'
  readonly code = CERTIFICATE_REJECTED
  /**
   * The certificate's subject, such as `O=etcd,CN=web`; undefined if there is no certificate or it cannot be parsed.
   */
  readonly subject: string | undefined
  /** The message without the subject and issuer. */
  readonly reason: string

  constructor(cause: string, certificate?: Pick<Certificate, 'subject' | 'issuer'>) {
    const which =
      certificate &&
      ` (certificate ${nameText(certificate.subject)}, issued by ${nameText(certificate.issuer)})`
    super(printable(`${cause}${which ?? ''}`))
    this.reason = printable(cause)
    this.subject = certificate && printable(certificate.subject.text)
  }
}

const PRINTED_CHARS_MAX = 2000

/** The remote side chooses names that end up in logs and terminals: truncate them and replace control characters. */
function printable(text: string): string {
  const shown = text.length > PRINTED_CHARS_MAX ? `${text.slice(0, PRINTED_CHARS_MAX)}...` : text
  return shown.replace(/\p{Cc}/gu, '?')
}

function nameText({ text }: DistinguishedName): string {
  return text === '' ? 'an empty name' : text
}

/** @param bytes DER @throws CertificateError if the certificate is malformed */
export function parseCertificate(bytes: Buffer): Certificate {
  let names: Pick<Certificate, 'subject' | 'issuer'> | undefined
  try {
    const whole = new DerReader(bytes)
    const parts = whole.enter()
    const signed = parts.read(Tag.Sequence)
    const fields = new DerReader(signed.content)
    const version = fields.isNext(0xa0) ? fields.enter(0xa0).limit() + 1 : 1
    const serial = fields.integer()
    const algorithm = fields.read(Tag.Sequence).content
    const issuer = readName(fields)
    const validity = fields.enter()
    names = { issuer, subject: readName(fields) }
    if (serial < 0n) throw new Error('negative serial number')
    expectDer(
      version <= 3 && whole.nextTag === undefined && parts.read(Tag.Sequence).content.equals(algorithm),
    )
    const publicKey = new PublicKey(fields.read(Tag.Sequence).bytes)
    fields.optional(0x81)
    fields.optional(0x82)
    const extensions =
      version === 3 && fields.isNext(0xa3) ? fields.enter(0xa3).enter() : new DerReader(Buffer.alloc(0))
    expectDer(version < 3 || fields.nextTag === undefined)
    return {
      ...readExtensions(extensions),
      ...names,
      bytes,
      version,
      serial,
      validFromMs: validity.time(),
      validToMs: validity.time(),
      publicKey,
      signed: signed.bytes,
      signatureAlgorithm: readSignatureAlgorithm(new DerReader(algorithm)),
      signature: parts.bits(),
    }
  } catch (error) {
    throw new CertificateError(`x509: malformed certificate: ${messageOf(error)}`, names)
  }
}

export function isSelfIssued({ subject, issuer }: Pick<Certificate, 'subject' | 'issuer'>): boolean {
  return subject.id === issuer.id
}

/** @throws CertificateError if every peer would reject our own certificate (in DER), whatever CAs it trusts */
export function verifyUsable(bytes: Buffer): void {
  const certificate = parseCertificate(bytes)
  const problem = certificate.publicKey.problem ?? certificate.publicKey.sizeProblem
  if (problem !== undefined) throw new CertificateError(problem, certificate)
}
