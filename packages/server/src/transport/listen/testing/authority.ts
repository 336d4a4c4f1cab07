import { type createPrivateKey, generateKeyPairSync, sign } from 'node:crypto'
import { join } from 'node:path'
import { systemClock, systemDisk } from '@etcd-ts/platform'
import { type Scope, makeTempDir } from '@etcd-ts/testkit'
import { certificatePem, der, objectId, pem } from '../x509.ts'

const YEAR_MS = 365 * 24 * 3600 * 1000

function write(path: string, text: string | Buffer): void {
  systemDisk.writeFile(path, Buffer.from(text))
}

/** A test CA that writes its certificates to files. */
export class Authority {
  readonly #key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey
  readonly #directory: string
  readonly #name: string
  readonly caFile: string
  /** The serial number of the CA's own certificate. */
  readonly serial: number
  #serial = 1

  /** @param parent the issuing CA; default: self-signed */
  constructor(scope: Scope, name: string, parent?: Authority) {
    this.#directory = makeTempDir(scope, 'certs')
    this.#name = name
    this.caFile = join(this.#directory, 'ca.pem')
    const signer = parent ?? this
    write(this.caFile, signer.#certificate(name, this.#key, [], true))
    this.serial = signer.#serial
  }

  /** Issues a certificate for `hosts`. */
  issue(
    commonName: string,
    hosts: readonly string[],
    validForMs = YEAR_MS,
    validFromMs?: number,
  ): { certFile: string; keyFile: string; serial: number } {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
    const certFile = join(this.#directory, `cert-${this.#serial + 1}.pem`)
    const keyFile = join(this.#directory, `key-${this.#serial + 1}.pem`)
    write(certFile, this.#certificate(commonName, privateKey, hosts, false, validForMs, validFromMs))
    write(keyFile, privateKey.export({ type: 'pkcs8', format: 'pem' }))
    return { certFile, keyFile, serial: this.#serial }
  }

  /** Writes a CRL with these serial numbers. */
  revoke(serials: readonly number[]): string {
    const time = der(0x17, Buffer.from('200101000000Z'))
    const entries = serials.map((serial) => der(0x30, der(0x02, Buffer.from([serial])), time))
    const algorithm = der(0x30, objectId('1.2.840.10045.4.3.2'))
    const name = der(0x30, der(0x31, der(0x30, objectId('2.5.4.3'), der(0x0c, Buffer.from(this.#name)))))
    const list = serials.length === 0 ? [] : [der(0x30, ...entries)]
    const fields = der(0x30, der(0x02, Buffer.from([1])), algorithm, name, time, time, ...list)
    const signature = der(0x03, Buffer.alloc(1), sign('sha256', fields, this.#key))
    const file = join(this.#directory, 'crl.pem')
    write(file, pem('X509 CRL', der(0x30, fields, algorithm, signature)))
    return file
  }

  #certificate(
    commonName: string,
    key: ReturnType<typeof createPrivateKey>,
    hosts: readonly string[],
    isCa: boolean,
    validForMs = YEAR_MS,
    validFromMs = systemClock.wallMs() - 60_000,
  ): string {
    return certificatePem({
      subject: { commonName },
      issuer: { commonName: this.#name },
      issuerKey: this.#key,
      key,
      serial: Buffer.from([++this.#serial]),
      validFromMs,
      validToMs: systemClock.wallMs() + validForMs,
      hosts,
      isCa,
    })
  }
}
