import { generateKeyPairSync } from 'node:crypto'
import { join } from 'node:path'
import {
  type Clock,
  type Disk,
  type Random,
  certificatesIn,
  makeDurableDirectory,
  writeDurablyNow,
} from '@etcd-ts/platform'
import { type EndpointUrl, type ServerConfig, type TlsConfig, noTls } from '../../common/config/index.ts'
import type { Logger } from '../../common/log/index.ts'
import { certificatePem } from './x509.ts'

const DAY_MS = 24 * 60 * 60 * 1000
const SERIAL_BYTES = 16
/** The end of the year 9999, the latest time that X.509 can represent. */
const VALID_TO_MS_MAX = 253_402_300_799_000

export interface SelfSignedPorts {
  readonly disk: Disk
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
}

/**
 * Generates the certificates for `--auto-tls` and `--peer-auto-tls` in the data directory, unless usable ones
 * exist.
 *
 * @returns the configuration with the file paths filled in; `auto` stays set only if they are self-signed
 * @throws Error if the files cannot be written
 */
export function withSelfSignedCertificates(config: ServerConfig, ports: SelfSignedPorts): ServerConfig {
  return {
    ...config,
    clientTls: selfSigned(config, config.clientTls, 'client', config.listenClientUrls, ports),
    peerTls: selfSigned(config, config.peerTls, 'peer', config.listenPeerUrls, ports),
  }
}

/** Generates one certificate and key, in `DATA_DIR/fixtures/SIDE`. */
export function selfSigned(
  config: Pick<ServerConfig, 'dataDir' | 'selfSignedCertValidityYears'>,
  tls: TlsConfig,
  side: 'client' | 'peer' | 'proxy',
  urls: readonly EndpointUrl[],
  { disk, clock, random, logger }: SelfSignedPorts,
): TlsConfig {
  if (!tls.auto) return tls
  if (tls.certFile !== '' || tls.keyFile !== '' || tls.trustedCaFile !== '') {
    logger.warn(`ignoring ${side} auto TLS since certs given`)
    return { ...tls, auto: false }
  }
  const directory = join(config.dataDir, 'fixtures', side)
  const certFile = join(directory, 'cert.pem')
  const keyFile = join(directory, 'key.pem')
  if (needsNewPair(certFile, keyFile, disk, clock)) {
    makeDurableDirectory(disk, directory)
    const hosts = [...new Set(urls.map((url) => url.hostname))]
    const { cert, key } = makePair(hosts, config.selfSignedCertValidityYears, clock, random)
    // A power failure must not leave the new key beside the old certificate.
    if (disk.exists(certFile)) writeDurablyNow(disk, certFile, new Uint8Array())
    writeDurablyNow(disk, keyFile, Buffer.from(key))
    writeDurablyNow(disk, certFile, Buffer.from(cert))
    logger.info('created a self-signed certificate', { 'cert-file': certFile, 'key-file': keyFile, hosts })
  }
  return { ...noTls, certFile, keyFile, auto: true }
}

/** etcd does not sync the files, so a power failure may have left them empty or zeroed. */
function needsNewPair(certFile: string, keyFile: string, disk: Disk, clock: Clock): boolean {
  const hasContent = (path: string): boolean =>
    disk.exists(path) && disk.readFile(path).some((byte) => byte !== 0)
  try {
    if (!hasContent(certFile) || !hasContent(keyFile)) return true
    return certificatesIn(disk.readFile(certFile)).some((each) => each.validToDate.getTime() < clock.wallMs())
  } catch {
    // The file may be an operator's. The listener reports the error.
    return false
  }
}

function makePair(
  hosts: readonly string[],
  validityYears: number,
  clock: Clock,
  random: Random,
): { cert: string; key: string } {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const subject = { organization: 'etcd' }
  const validFromMs = clock.wallMs()
  const serial = random.bytes(SERIAL_BYTES)
  // DER requires a positive serial without leading zero bytes.
  serial[0] = ((serial[0] ?? 0) & 0x7f) | 1
  const cert = certificatePem({
    subject,
    issuer: subject,
    issuerKey: privateKey,
    key: privateKey,
    serial,
    validFromMs,
    validToMs: Math.min(validFromMs + validityYears * 365 * DAY_MS, VALID_TO_MS_MAX),
    hosts,
    isCa: false,
  })
  return { cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) }
}
