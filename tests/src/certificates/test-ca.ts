import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Scope, type TlsFiles, makeTempDir } from '@etcd-ts/testkit'
import { type Draft, TRUE, commonNames, der, issue, keyOf, revocationList, sequence } from './issue.ts'

/** A certificate with its key and its CA. */
export interface Identity extends TlsFiles {
  readonly serial: number
}

const SUBJECT_ALT_NAME = '2.5.29.17'
const BASIC_CONSTRAINTS = '2.5.29.19'
const LOOPBACK = sequence(der(0x82, 'localhost'), der(0x87, Buffer.of(127, 0, 0, 1)))
const CA_SERIAL = 1

/** A CA that writes ordinary certificates for this host, and a CRL. */
export class TestCa {
  readonly file: string
  readonly crlFile: string
  readonly #directory: string
  readonly #draft: Draft
  #serial = CA_SERIAL

  constructor(scope: Scope, name: string) {
    this.#directory = makeTempDir(scope, 'ca')
    this.file = join(this.#directory, 'ca.crt')
    this.crlFile = join(this.#directory, 'crl.der')
    this.#draft = this.#draftOf(name, { [BASIC_CONSTRAINTS]: { value: sequence(TRUE), isCritical: true } })
    writeFileSync(this.file, issue(this.#draft, this.#draft))
    this.revoke({ serial: 0 })
  }

  /** @param name the common name; empty for none */
  issue(name: string): Identity {
    const serial = ++this.#serial
    const draft = this.#draftOf(name, { [SUBJECT_ALT_NAME]: { value: LOOPBACK } })
    const [certFile, keyFile] = [
      join(this.#directory, `${serial}.crt`),
      join(this.#directory, `${serial}.key`),
    ]
    writeFileSync(certFile, issue(draft, this.#draft))
    writeFileSync(keyFile, draft.key.export({ type: 'pkcs8', format: 'pem' }))
    return { caFile: this.file, certFile, keyFile, serial }
  }

  /** Replaces the CRL with one that lists only this certificate. */
  revoke({ serial }: Pick<Identity, 'serial'>): void {
    writeFileSync(`${this.crlFile}.new`, revocationList(serial))
    renameSync(`${this.crlFile}.new`, this.crlFile)
  }

  #draftOf(name: string, extensions: Draft['extensions']): Draft {
    const subject = commonNames(name === '' ? [] : [name])
    const key = keyOf('P-256', `${this.#directory} ${this.#serial}`)
    return { subject, key, version: 3, serial: this.#serial, days: [-1, 90], extensions, hash: 'sha256' }
  }
}

/** The options of node:tls. */
export function pemsOf({ caFile, certFile, keyFile }: TlsFiles): { ca: Buffer; cert: Buffer; key: Buffer } {
  return { ca: readFileSync(caFile), cert: readFileSync(certFile), key: readFileSync(keyFile) }
}
