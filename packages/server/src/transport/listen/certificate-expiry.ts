import type { Clock } from '@etcd-ts/platform'
import type { Logger } from '../../common/log/index.ts'
import type { CertificateFile } from './tls-files.ts'
import type { TlsSource } from './tls-source.ts'

/** Polling interval for the TLS files. New connections check them too. */
const CHECK_INTERVAL_MS = 10_000
const DAY_MS = 24 * 60 * 60 * 1000
const WARNING_TIME_MS = 30 * DAY_MS

/** The earliest expiry among the certificates in a file, in milliseconds since the epoch. */
export function expiryMs({ certificates }: CertificateFile): number {
  return Math.min(...certificates.map(({ validToDate }) => validToDate.getTime()))
}

/**
 * Polls the TLS files until `signal` aborts. Warns about certificates that are not yet valid, have expired or expire
 * soon: once when a file is loaded, then daily.
 */
export async function watchCertificates(
  source: TlsSource,
  clock: Clock,
  logger: Logger,
  signal: AbortSignal,
): Promise<void> {
  const warnedMs = new WeakMap<CertificateFile, number>()
  do {
    source.refresh()
    const nowMs = clock.monotonicMs()
    for (const file of source.certificateFiles()) {
      if (nowMs - (warnedMs.get(file) ?? -Infinity) < DAY_MS) continue
      warnedMs.set(file, nowMs)
      warnOfDates(file, clock, logger)
    }
  } while (await clock.sleep(CHECK_INTERVAL_MS, signal))
}

function warnOfDates(file: CertificateFile, clock: Clock, logger: Logger): void {
  const nowMs = clock.wallMs()
  const { flag, path, certificates } = file
  const early = certificates.find(({ validFromDate }) => validFromDate.getTime() > nowMs)
  if (early !== undefined)
    logger.warn('a TLS certificate is not valid yet', { flag, file: path, 'valid-from': early.validFrom })
  const leftMs = expiryMs(file) - nowMs
  if (leftMs > WARNING_TIME_MS) return
  const text = leftMs > 0 ? 'a TLS certificate expires soon' : 'a TLS certificate has expired'
  logger.warn(text, { flag, file: path, 'days-left': Math.floor(leftMs / DAY_MS) })
}
