import { readFileSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { messageOf } from '../error-texts.ts'
import { derIn } from '../tls-files.ts'
import { type Certificate, isSelfIssued, parseCertificate } from './certificate.ts'

/** A set of trust anchors. Any certificate can be one: a root CA, an intermediate CA or a leaf. */
export class TrustedCas {
  static #system: TrustedCas | undefined
  /** Why certificates were skipped while loading. Appended to "unknown authority" errors, which it may explain. */
  readonly omissions: string[] = []
  readonly #bySubject = new Map<string, Certificate[]>()
  /** In base64. Systems list each CA twice, in a bundle and in its own file, and this avoids parsing it twice. */
  readonly #known = new Set<string>()

  /**
   * @param file certificates in PEM or DER; undefined for the system CAs, which are loaded once
   * @throws Error if the file has no usable certificate
   */
  static of(file: string | Uint8Array | undefined): TrustedCas {
    if (file === undefined) return (TrustedCas.#system ??= TrustedCas.#ofSystem(process.env))
    const cas = new TrustedCas()
    cas.omissions.push(...cas.#add(Buffer.from(file)))
    if (cas.#bySubject.size === 0) throw new Error(cas.omissions[0])
    return cas
  }

  /** Loads the locations that Go reads on Linux, plus `NODE_EXTRA_CA_CERTS`. */
  static #ofSystem({ SSL_CERT_FILE, SSL_CERT_DIR, NODE_EXTRA_CA_CERTS }: NodeJS.ProcessEnv): TrustedCas {
    const cas = new TrustedCas()
    const bundle = SSL_CERT_FILE || BUNDLES.find((path) => realFile(path) !== undefined)
    const paths = [bundle ?? '', ...(SSL_CERT_DIR ? SSL_CERT_DIR.split(':') : DIRECTORIES).flatMap(pathsIn)]
    for (const path of new Set(paths.map(realFile))) {
      try {
        const file = path === undefined ? undefined : readFileSync(path)
        // Skip DER files: other programs that read these directories do not trust them either.
        if (file?.includes('-----BEGIN ')) cas.#add(file)
      } catch {
        // These directories also contain files that are not certificates.
      }
    }
    // Slim container images and Windows have none of these files, so fall back to Node's bundled roots.
    if (cas.#bySubject.size === 0 && !SSL_CERT_FILE && !SSL_CERT_DIR)
      cas.#add(Buffer.from(rootCertificates.join('\n')))
    if (SSL_CERT_FILE && realFile(SSL_CERT_FILE) === undefined)
      cas.omissions.push(`SSL_CERT_FILE ${SSL_CERT_FILE} is not a file`)
    try {
      if (NODE_EXTRA_CA_CERTS) cas.#add(readFileSync(NODE_EXTRA_CA_CERTS))
    } catch (error) {
      cas.omissions.push(`ignoring the certificates in NODE_EXTRA_CA_CERTS: ${messageOf(error)}`)
    }
    return cas
  }

  issuersOf({ issuer }: Certificate): readonly Certificate[] {
    return this.#bySubject.get(issuer.id) ?? []
  }

  has({ bytes }: Pick<Certificate, 'bytes'>): boolean {
    return this.#known.has(bytes.toString('base64'))
  }

  /**
   * The certificates in PEM, for the `ca` option of `node:tls`. OpenSSL appends them to our own chain, so any that
   * would fail a handshake are omitted. One CA of each cross-signing cycle is omitted too, because
   * `getPeerCertificate` would loop forever.
   */
  forOpenSsl(): string[] {
    const kept = new Set<Certificate>()
    for (const ca of [...this.#bySubject.values()].flat().filter(canBeSent)) {
      const issuers = (child: Certificate): Certificate[] =>
        this.issuersOf(child).filter((issuer) => issuer !== child && kept.has(issuer) && !isSelfSigned(child))
      kept.add(ca)
      const above = new Set(issuers(ca))
      for (const issuer of above) for (const next of issuers(issuer)) above.add(next)
      if (above.has(ca)) kept.delete(ca)
    }
    return [...kept].map(({ bytes }) => pemOf(bytes))
  }

  /** @returns an error for each malformed certificate. These are skipped, so that one cannot disable a whole bundle. */
  #add(file: Buffer): string[] {
    const errors: string[] = []
    for (const bytes of derIn(file, 'certificate')) {
      if (this.has({ bytes })) continue
      try {
        const ca = parseCertificate(bytes)
        this.#bySubject.set(ca.subject.id, [...(this.#bySubject.get(ca.subject.id) ?? []), ca])
        this.#known.add(bytes.toString('base64'))
      } catch (error) {
        errors.push(messageOf(error))
      }
    }
    return errors
  }
}

function canBeSent(ca: Certificate): boolean {
  const { problem, sizeProblem } = ca.publicKey
  return (problem ?? sizeProblem) === undefined && (ca.signatureAlgorithm !== undefined || isSelfIssued(ca))
}

function isSelfSigned(ca: Certificate): boolean {
  const { publicKey, signed, signatureAlgorithm: algorithm, signature } = ca
  return isSelfIssued(ca) && algorithm !== undefined && publicKey.hasSigned(signed, algorithm, signature)
}

function pemOf(certificate: Buffer): string {
  const lines = certificate.toString('base64').replace(/.{64}(?=.)/g, '$&\n')
  return `-----BEGIN CERTIFICATE-----\n${lines}\n-----END CERTIFICATE-----\n`
}

/** CA bundle locations of common distributions. Only the first that exists is used; macOS has the last. */
const BUNDLES = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
]
const DIRECTORIES = ['/etc/ssl/certs', '/etc/pki/tls/certs']

function pathsIn(directory: string): string[] {
  try {
    return readdirSync(directory).map((name) => join(directory, name))
  } catch {
    return [] // each distribution has only one of them
  }
}

/** Resolves symlinks, of which these directories have several per file. Undefined unless it is a regular file. */
function realFile(path: string): string | undefined {
  try {
    return statSync(path).isFile() ? realpathSync.native(path) : undefined
  } catch {
    return undefined
  }
}
