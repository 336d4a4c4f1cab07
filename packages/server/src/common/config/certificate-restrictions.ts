/** Rejects the settings for client and peer certificates that a listener would not enforce. */
import { isSecure } from '@etcd-ts/data-dir'
import { ConfigError } from './diagnostics.ts'
import { type FlagValues, flagRow } from './flag-values.ts'
import type { FlagName } from './flag-table.ts'
import { restricts } from './restrictions.ts'

/** How the user sets a flag: `--name`, or its key in the configuration file. */
export type NameOf = (flag: FlagName) => string

const clientSide = {
  urls: ['listen-client-urls', 'listen-client-http-urls', 'listen-metrics-urls'],
  restrictions: [
    'client-cert-auth',
    'client-cert-allowed-cn',
    'client-cert-allowed-hostname',
    'client-crl-file',
    'trusted-ca-file',
  ],
  ca: 'trusted-ca-file',
  cert: 'cert-file',
  key: 'key-file',
  auto: 'auto-tls',
} as const

const peerSide = {
  urls: ['listen-peer-urls'],
  restrictions: [
    'peer-client-cert-auth',
    'peer-cert-allowed-cn',
    'peer-cert-allowed-hostname',
    'peer-crl-file',
    'peer-trusted-ca-file',
  ],
  ca: 'peer-trusted-ca-file',
  cert: 'peer-cert-file',
  key: 'peer-key-file',
  auto: 'peer-auto-tls',
} as const

type Side = typeof clientSide | typeof peerSide

export function hasTlsUrl(values: FlagValues, side: 'client' | 'peer'): boolean {
  return (side === 'client' ? clientSide : peerSide).urls.some((name) => values.get(name).some(isSecure))
}

/**
 * Listeners without TLS only get a warning, because a rollout of TLS needs both kinds. But the user must have chosen
 * such a client URL.
 *
 * @param hasChosenClientUrls false if the client URLs are the default
 * @throws ConfigError
 */
export function checkCertificateRestrictions(
  values: FlagValues,
  nameOf: NameOf,
  hasChosenClientUrls: boolean,
): void {
  for (const side of [clientSide, peerSide]) {
    const flag = side.restrictions.find((name) => restricts(flagRow(name)!, values.get(name)))
    if (flag === undefined) continue
    if (hasTlsUrl(values, side === clientSide ? 'client' : 'peer')) checkFiles(values, side, flag, nameOf)
    if (side === clientSide && !hasChosenClientUrls)
      throw new ConfigError(
        `${nameOf(flag)} has no effect on the default client URL, which has no TLS; ` +
          `set ${nameOf('listen-client-urls')} to an https URL, or remove ${nameOf(flag)}`,
      )
  }
}

function checkFiles(values: FlagValues, side: Side, flag: FlagName, nameOf: NameOf): void {
  // A generated certificate comes with no CA, and its listener requests no certificate.
  if (values.get(side.auto) && values.get(side.cert) === '')
    throw new ConfigError(
      `${nameOf(flag)} has no effect with ${nameOf(side.auto)}, which verifies no certificates; ` +
        `set ${nameOf(side.cert)}, ${nameOf(side.key)} and ${nameOf(side.ca)}, or remove ${nameOf(flag)}`,
    )
  // The listener would request no certificate, or accept one from any of the system's CAs.
  if (values.get(side.ca) === '')
    throw new ConfigError(
      `${nameOf(flag)} needs the CA that signs the certificates to accept; set ${nameOf(side.ca)} to its file`,
    )
}
