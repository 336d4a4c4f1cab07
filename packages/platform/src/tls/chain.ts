/**
 * Finds a valid chain from a certificate to a trusted CA, by the rules of Go's crypto/x509.
 *
 * @see docs/internals/decisions/0023-certificate-verification.md for why OpenSSL's result is not used
 */
import { type Certificate, CertificateError } from './certificate.ts'
import { constraintViolation } from './name-constraints.ts'
import { satisfiesPolicies } from './policies.ts'
import type { TrustedCas } from './trusted-cas.ts'

/** The leaf first, then each certificate's issuer. */
export type Chain = readonly [Certificate, ...Certificate[]]

export interface ChainRules {
  readonly cas: TrustedCas
  readonly role: 'server' | 'client'
  /** In milliseconds since the Unix epoch. */
  readonly nowMs: number
}

const purposes = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2', any: '2.5.29.37.0' }
const UNKNOWN_AUTHORITY = 'x509: certificate signed by unknown authority'
/** Bounds the work that a remote side can cause by sending many certificates with the same subject. */
const CANDIDATES_MAX = 100

/**
 * @param sent the leaf, followed by possible intermediates in any order
 * @returns a chain that ends at a trusted certificate, or the reason why none exists
 */
export function findChain([leaf, ...others]: Chain, rules: ChainRules): Chain | CertificateError {
  const { cas, nowMs } = rules
  const oversized = [leaf, ...others].find(({ publicKey }) => publicKey.sizeProblem !== undefined)
  if (oversized !== undefined)
    return new CertificateError(`x509: ${oversized.publicKey.sizeProblem}`, oversized)
  let candidates = 0
  // Prefer to report an error in a complete chain: it is more informative than a dead end.
  let chainError: CertificateError | undefined
  let deadEnd: CertificateError | undefined

  const complete = (chain: Chain): Chain | undefined => {
    const error = checkChain(chain, rules)
    chainError ??= error
    return error === undefined ? chain : undefined
  }
  const extend = (chain: Chain): Chain | undefined => {
    const child = chain.at(-1)!
    const trusted = cas.issuersOf(child)
    for (const issuer of [...trusted, ...others.filter(({ subject }) => subject.id === child.issuer.id)]) {
      if (++candidates > CANDIDATES_MAX) break
      if (chain.some((link) => isSameEntity(link, issuer))) continue
      const isTrusted = trusted.includes(issuer)
      const error = checkIssuer(issuer, chain, isTrusted) ?? checkCertificate(issuer, nowMs)
      deadEnd ??= error
      const found = error === undefined && (isTrusted ? complete : extend)([...chain, issuer])
      if (found) return found
    }
    deadEnd ??= new CertificateError([UNKNOWN_AUTHORITY, ...cas.omissions].join('; '), leaf)
    return undefined
  }

  return (
    checkCertificate(leaf, nowMs) ?? (cas.has(leaf) ? complete : extend)([leaf]) ?? chainError ?? deadEnd!
  )
}

/** Detects loops, which cross-signed CAs would otherwise cause. */
function isSameEntity(a: Certificate, b: Certificate): boolean {
  return (
    a.subject.id === b.subject.id &&
    a.publicKey.bytes.equals(b.publicKey.bytes) &&
    JSON.stringify(a.altNames) === JSON.stringify(b.altNames)
  )
}

/** The checks that apply at every position in a chain. */
function checkCertificate(certificate: Certificate, nowMs: number): CertificateError | undefined {
  const { unhandled, validFromMs, validToMs, publicKey } = certificate
  const problem = (cause: string): CertificateError => new CertificateError(`x509: ${cause}`, certificate)
  const outOfDate = `certificate has expired or is not yet valid: current time ${timeText(nowMs)} is`
  if (unhandled !== undefined) return problem(`unhandled critical extension ${unhandled}`)
  if (nowMs < validFromMs) return problem(`${outOfDate} before ${timeText(validFromMs)}`)
  if (nowMs > validToMs) return problem(`${outOfDate} after ${timeText(validToMs)}`)
  return publicKey.problem === undefined ? undefined : problem(publicKey.problem)
}

function timeText(wallMs: number): string {
  return new Date(wallMs).toISOString().replace(/\.\d+/, '')
}

/** Checks that `issuer` can extend `chain`. */
function checkIssuer(issuer: Certificate, chain: Chain, isTrusted: boolean): CertificateError | undefined {
  const child = chain.at(-1)!
  const { signed, signatureAlgorithm, signature } = child
  if (signatureAlgorithm === undefined)
    return new CertificateError(
      'x509: insecure or unsupported signature algorithm: sign with SHA-256, SHA-384 or SHA-512',
      child,
    )
  if (issuer.publicKey.problem !== undefined)
    return new CertificateError(`x509: ${issuer.publicKey.problem}`, issuer)
  if (!issuer.publicKey.hasSigned(signed, signatureAlgorithm, signature))
    return new CertificateError(`${UNKNOWN_AUTHORITY}: the CA of that name has another key`, child)
  // Certificates before version 3 have no basic constraints, so a trusted one counts as a CA.
  if (!(issuer.isCa ?? (isTrusted && issuer.version < 3)) || !issuer.maySignCertificates)
    return new CertificateError('x509: certificate is not authorized to sign other certificates', issuer)
  if (chain.length - 1 > issuer.pathLengthMax)
    return new CertificateError('x509: too many intermediates for path length constraint', issuer)
  return undefined
}

/** Checks the constraints that span the chain, including its trusted end: extended key usage, names and policies. */
function checkChain(chain: Chain, { role }: ChainRules): CertificateError | undefined {
  for (const [index, link] of chain.entries()) {
    if (link.purposes.length > 0 && !link.purposes.some((id) => id === purposes[role] || id === purposes.any))
      return new CertificateError(
        `x509: certificate specifies an incompatible key usage: ${role}Auth is missing`,
        link,
      )
    if (link.nameConstraints === undefined) continue
    for (const below of chain.slice(0, index)) {
      const violation = constraintViolation(link.nameConstraints, below.altNames)
      if (violation === undefined) continue
      const cause = 'x509: a root or intermediate certificate is not authorized to sign for this name'
      return new CertificateError(`${cause}: ${violation} under ${link.subject.text}`, below)
    }
  }
  if (satisfiesPolicies(chain)) return undefined
  return new CertificateError(
    'x509: the chain lacks a certificate policy that one of its CAs requires',
    chain[0],
  )
}
