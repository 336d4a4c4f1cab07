import { readFileSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import { messageOf } from '../error-texts.ts'
import { derIn } from '../tls-files.ts'
import { type Certificate, isSelfIssued, parseCertificate } from './certificate.ts'

/** The certificates at which a chain may end. Any certificate can be one: a root CA, an intermediate CA, or the leaf itself. */
export class TrustedCas {
  static #system: TrustedCas | undefined
  /** What was left out, and why. It may explain an unknown CA. */
  readonly omissions: string[] = []
  readonly #bySubject = new Map<string, Certificate[]>()
  /** In base64. A system has each of its CAs twice, in its bundle and in a file, and reading one takes time. */
  readonly #known = new Set<string>()

  /**
   * @param file certificates in PEM or DER; undefined: those of the system, which are read once
   * @throws Error if the file has no certificate that can be used
   */
  static of(file: string | Uint8Array | undefined): TrustedCas {
    if (file === undefined) return (TrustedCas.#system ??= TrustedCas.#ofSystem(process.env))
    const cas = new TrustedCas()
    cas.omissions.push(...cas.#add(Buffer.from(file)))
    if (cas.#bySubject.size === 0) throw new Error(cas.omissions[0])
    return cas
  }

  /** What Go reads on Linux, and the file that Node's own variable adds. */
  static #ofSystem({ SSL_CERT_FILE, SSL_CERT_DIR, NODE_EXTRA_CA_CERTS }: NodeJS.ProcessEnv): TrustedCas {
    const cas = new TrustedCas()
    const bundle = SSL_CERT_FILE || BUNDLES.find((path) => realFile(path) !== undefined)
    const paths = [bundle ?? '', ...(SSL_CERT_DIR ? SSL_CERT_DIR.split(':') : DIRECTORIES).flatMap(pathsIn)]
    for (const path of new Set(paths.map(realFile))) {
      try {
        const file = path === undefined ? undefined : readFileSync(path)
        // A file in DER is not trusted by other programs that read these directories.
        if (file?.includes('-----BEGIN ')) cas.#add(file)
      } catch {
        // These directories hold other files, too.
      }
    }
    // Slim container images and Windows have none of the files.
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

  /** Those whose subject is the issuer of `certificate`. */
  issuersOf({ issuer }: Certificate): readonly Certificate[] {
    return this.#bySubject.get(issuer.id) ?? []
  }

  has({ bytes }: Pick<Certificate, 'bytes'>): boolean {
    return this.#known.has(bytes.toString('base64'))
  }

  /**
   * The certificates in PEM, for the option `ca` of `node:tls`. OpenSSL appends them to one's own chain, so those that would
   * fail a handshake are left out. So is one of several CAs that have signed each other: `getPeerCertificate` would follow their
   * issuers for ever.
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

  /** @returns the errors of malformed certificates, which must not disable the rest of a bundle */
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

/** Where distributions keep their CAs. Only the first file that exists counts; macOS has the last. */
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

/** Follows links, of which these directories have several to each file. Undefined for anything but a regular file. */
function realFile(path: string): string | undefined {
  try {
    return statSync(path).isFile() ? realpathSync.native(path) : undefined
  } catch {
    return undefined
  }
}
