/** Verifies the certificates that the other side has sent in a TLS handshake, which has proved that it owns the leaf's key. */
import type { DetailedPeerCertificate, TLSSocket } from 'node:tls'
import { type Certificate, CertificateError, isSelfIssued, parseCertificate } from './certificate.ts'
import { type Chain, type ChainRules, findChain } from './chain.ts'
import { hostMismatch } from './general-names.ts'

export interface HandshakeRules extends Omit<ChainRules, 'nowMs'> {
  /** Default: none. */
  readonly revokedSerials?: ReadonlySet<bigint>
}

/**
 * Call it once for a socket, when its handshake has finished.
 *
 * @returns the chain from the other side's certificate to a trusted one
 * @throws CertificateError
 */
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

  // etcd compares serial numbers whoever has issued them, so a root CA counts only if it was sent.
  const revoked = [...(sent ?? linked), ...chain].filter(({ serial }) => revokedSerials?.has(serial))
  for (const certificate of revoked) {
    const isRoot = isSelfIssued(certificate) && cas.has(certificate)
    if (isRoot && !(sent ??= sentCertificates(socket)).some(({ bytes }) => bytes.equals(certificate.bytes)))
      continue
    throw new CertificateError(
      `transport: certificate serial ${certificate.serial.toString(16)} revoked`,
      certificate,
    )
  }
  return chain
}

/** What was last sent with a leaf. Each entry saves the memory that `sentCertificates` would leak in every further connection. */
interface KnownIssuers {
  issuers: readonly Certificate[]
  /** When they may be read again if they give no valid chain, by `performance.now()`. */
  nextReadMs: number
}

const READ_INTERVAL_MS = 60_000
/** By the signed part of the leaf, which its owner cannot vary. */
const knownIssuers = new Map<string, KnownIssuers>()

function knownIssuersOf({ signed }: Certificate): KnownIssuers {
  const id = signed.toString('base64')
  if (!knownIssuers.has(id)) knownIssuers.set(id, { issuers: [], nextReadMs: 0 })
  return knownIssuers.get(id)!
}

/** The leaf and the issuers that Node can link to it. It misses some if they were sent out of order, or if there is a choice. */
function linkedCertificates(socket: TLSSocket): readonly Certificate[] {
  const links = new Set<Partial<DetailedPeerCertificate>>()
  // Null after the connection has closed, and an empty object without a certificate. A root is its own issuer.
  let link: Partial<DetailedPeerCertificate> | null | undefined = socket.getPeerCertificate(true)
  for (; link?.raw !== undefined && !links.has(link); link = link.issuerCertificate) links.add(link)
  return [...links].map(({ raw }) => parseCertificate(raw!))
}

/**
 * Exactly what was sent. Node takes the issuers out of the connection for this and never frees them, so it works once, and is only
 * for those whom a trusted CA has signed.
 */
function sentCertificates(socket: TLSSocket): readonly Certificate[] {
  const sent: Certificate[] = []
  for (let link = socket.getPeerX509Certificate(); link !== undefined; link = link.issuerCertificate)
    sent.push(parseCertificate(link.raw))
  return sent
}

/** The names that the other side may have; at most one list has entries, and empty lists allow all. */
export interface AllowedNames {
  readonly allowedCommonNames: readonly string[]
  readonly allowedHostnames: readonly string[]
}

/** @throws CertificateError unless the certificate has one of the allowed names */
export function verifyAllowedName(certificate: Certificate, allowed: AllowedNames): void {
  const { allowedCommonNames, allowedHostnames } = allowed
  const reject = (what: string, names: readonly string[]): never => {
    const cause = `client certificate authentication failed: the allowed ${what} are ${names.join(', ')}`
    throw new CertificateError(cause, certificate)
  }
  if (allowedCommonNames.length > 0 && !allowedCommonNames.includes(certificate.subject.commonName))
    reject('common names', allowedCommonNames)
  const isMissing = (host: string): boolean => hostMismatch(certificate.altNames, host) !== undefined
  if (allowedHostnames.length > 0 && allowedHostnames.every(isMissing))
    reject('subject alternative names', allowedHostnames)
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
