/** Verifies a remote certificate chain. The handshake has already proved possession of the leaf's key. */
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls'
import { type Certificate, CertificateError, isSelfIssued, parseCertificate } from './certificate.ts'
import { type Chain, type ChainRules, findChain } from './chain.ts'
import { hostMismatch } from './general-names.ts'
import { unpooledCopy } from '../unpooled.ts'

/** The serial numbers in CRLs, each with the `DistinguishedName.id` of the issuers of its lists. */
export type RevokedSerials = ReadonlyMap<bigint, ReadonlySet<string>>

/** What a CRL needs to know of a certificate. */
export type Revocable = Pick<Certificate, 'serial' | 'subject' | 'issuer'>

export interface HandshakeRules extends Omit<ChainRules, 'nowMs'> {
  /** Default: none. */
  readonly revokedSerials?: RevokedSerials
}

/** Call once per socket, after the handshake. @returns the chain to a trusted CA @throws CertificateError */
export function verifyHandshake(socket: TLSSocket, rules: HandshakeRules): Chain {
  const { cas, role, revokedSerials } = rules
  const search = ([leaf, ...others]: readonly Certificate[]): Chain | CertificateError =>
    leaf === undefined
      ? new CertificateError(`tls: ${role} didn't provide a certificate`)
      : findChain([leaf, ...others], { cas, role, nowMs: Date.now() })
  const linked = linkedCertificates(socket)
  let sent: readonly Certificate[] | undefined
  let chain = search(linked)
  if (chain instanceof CertificateError && socket.authorized && linked[0] !== undefined) {
    const known = knownIssuersOf(linked[0])
    if (known.issuers.length > 0) chain = search([linked[0], ...known.issuers])
    if (chain instanceof CertificateError && performance.now() >= known.nextReadMs) {
      known.nextReadMs = performance.now() + READ_INTERVAL_MS
      chain = search((sent = sentCertificates(socket)))
      known.issuers = sent.slice(1)
    }
  }
  if (chain instanceof CertificateError) throw chain

  // etcd compares serial numbers regardless of issuer, so a root CA counts as revoked only if the remote side sent
  // it.
  const revoked = [...(sent ?? linked), ...chain].filter((each) => isRevoked(each, revokedSerials))
  for (const certificate of revoked) {
    const isRoot = isSelfIssued(certificate) && cas.has(certificate)
    if (isRoot && !(sent ??= sentCertificates(socket)).some(({ bytes }) => bytes.equals(certificate.bytes)))
      continue
    throw new CertificateError(revokedText(certificate.serial), certificate)
  }
  return chain
}

/** etcd's error message. */
export function revokedText(serial: bigint): string {
  return `transport: certificate serial ${serial.toString(16)} revoked`
}

/**
 * As in etcd, any list counts, whatever its issuer. The exception is an intermediate CA's own list: it names the certificates that
 * this CA has issued, the first of which often has the CA's serial number too.
 */
export function isRevoked(certificate: Revocable, revoked: RevokedSerials | undefined): boolean {
  const issuers = revoked?.get(certificate.serial)
  if (issuers === undefined) return false
  return isSelfIssued(certificate) || [...issuers].some((id) => id !== certificate.subject.id)
}

/** The certificates by which a CRL revokes a verified chain. A root is left out: its serial number may equal that of another leaf. */
export function revocablesOf([leaf, ...issuers]: Chain): Revocable[] {
  const certificates = [leaf, ...issuers.filter((issuer) => !isSelfIssued(issuer))]
  return certificates.map(({ serial, subject, issuer }) => ({ serial, subject, issuer }))
}

/** The issuers last sent with a leaf, cached because `sentCertificates` leaks memory on every call. */
interface KnownIssuers {
  issuers: readonly Certificate[]
  /** The earliest `performance.now()` at which they may be reread if they yield no valid chain. */
  nextReadMs: number
}

const READ_INTERVAL_MS = 60_000
/** Keyed by the leaf's signed part, which its owner cannot vary to grow the cache. */
const knownIssuers = new Map<string, KnownIssuers>()

function knownIssuersOf({ signed }: Certificate): KnownIssuers {
  const id = signed.toString('base64')
  if (!knownIssuers.has(id)) knownIssuers.set(id, { issuers: [], nextReadMs: 0 })
  return knownIssuers.get(id)!
}

/** The leaf and the issuers that Node links to it. Node misses some if they were sent out of order or are ambiguous. */
function linkedCertificates(socket: TLSSocket): readonly Certificate[] {
  const links = new Set<Partial<DetailedPeerCertificate>>()
  // Null once the connection has closed, and an empty object if there is no certificate. A root links to itself.
  let link: Partial<DetailedPeerCertificate> | null | undefined = socket.getPeerCertificate(true)
  for (; link?.raw !== undefined && !links.has(link); link = link.issuerCertificate) links.add(link)
  // In Deno, `raw` is a plain Uint8Array.
  return [...links].map(({ raw }) => parseCertificate(unpooledCopy(raw!)))
}

/**
 * The certificates exactly as sent. Node removes the issuers from the connection and never frees them, so this works
 * only once per socket and must be reserved for leaves that a trusted CA has signed.
 */
function sentCertificates(socket: TLSSocket): readonly Certificate[] {
  const sent: Certificate[] = []
  for (let link = socket.getPeerX509Certificate(); link !== undefined; link = link.issuerCertificate)
    sent.push(parseCertificate(link.raw))
  return sent
}

/** Restricts the names in a remote certificate. At most one list is non-empty, and empty lists allow any name. */
export interface AllowedNames {
  readonly allowedCommonNames: readonly string[]
  readonly allowedHostnames: readonly string[]
}

export function hasAllowedName({ subject, altNames }: Certificate, allowed: AllowedNames): boolean {
  const { allowedCommonNames, allowedHostnames } = allowed
  const isMissing = (host: string): boolean => hostMismatch(altNames, host) !== undefined
  if (allowedCommonNames.length > 0 && !allowedCommonNames.includes(subject.commonName)) return false
  return allowedHostnames.length === 0 || !allowedHostnames.every(isMissing)
}

/** @throws CertificateError unless `hasAllowedName` */
export function verifyAllowedName(certificate: Certificate, allowed: AllowedNames): void {
  if (hasAllowedName(certificate, allowed)) return
  const { allowedCommonNames, allowedHostnames } = allowed
  const names =
    allowedCommonNames.length > 0
      ? `common names are ${allowedCommonNames.join(', ')}`
      : `subject alternative names are ${allowedHostnames.join(', ')}`
  throw new CertificateError(`client certificate authentication failed: the allowed ${names}`, certificate)
}

/** @throws CertificateError unless the certificate is valid for a host name or IP address */
export function verifyHost(certificate: Certificate, host: string): void {
  const { altNames, subject } = certificate
  const mismatch = hostMismatch(altNames, host)
  if (mismatch === undefined) return
  const isLegacy = altNames.knownCount === 0 && subject.commonName === host
  const legacy = 'x509: certificate relies on legacy Common Name field, use SANs instead'
  throw new CertificateError(isLegacy ? legacy : mismatch, certificate)
}
