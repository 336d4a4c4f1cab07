/**
 * Finds the flag that an unknown variable or file key was meant to set. A match can keep the member from starting, so
 * this is stricter than a "did you mean" hint: `ETCD_PORT`, which Kubernetes sets, must not pass for `ETCD_CORS`.
 */
import { editDistance } from '@etcd-ts/api'
import { nearestName } from './diagnostics.ts'
import { flagTable, type FlagName } from './flag-table.ts'
import { flagRow, type KnownRow } from './flag-values.ts'

const EDITS_MAX = 2

/** Names from etcd 3.3, from the sections of the file and from etcd's Go structures, and mixtures of them. */
const otherNames: Readonly<Partial<Record<FlagName, readonly string[]>>> = {
  'client-cert-auth': ['cert-auth'],
  'trusted-ca-file': ['ca-file', 'client-ca-file', 'client-trusted-ca-file'],
  'client-crl-file': ['crl-file'],
  'client-cert-allowed-cn': ['allowed-cn', 'cert-allowed-cn', 'client-allowed-cn'],
  'client-cert-allowed-hostname': ['allowed-hostname', 'cert-allowed-hostname', 'client-allowed-hostname'],
  'peer-client-cert-auth': ['peer-cert-auth'],
  'peer-trusted-ca-file': ['peer-ca-file'],
  'peer-crl-file': ['peer-client-crl-file'],
  'peer-cert-allowed-cn': ['peer-allowed-cn', 'peer-client-cert-allowed-cn'],
  'peer-cert-allowed-hostname': ['peer-allowed-hostname', 'peer-client-cert-allowed-hostname'],
  'tls-min-version': ['client-min-version', 'peer-min-version'],
  'tls-max-version': ['client-max-version', 'peer-max-version'],
}

/** The flags' own names come first, and so win a tie. */
const flagsByName = new Map([
  ...flagTable.map(({ name }) => [compact(name), name] as const),
  ...Object.entries(otherNames).flatMap(([flag, names]) =>
    names.map((name) => [compact(name), flag] as const),
  ),
])

/** @param section the keys that enclose a key of the file, which say whose TLS settings it belongs to */
export function meantFlag(
  written: string,
  section = '',
): { readonly row: KnownRow; readonly isGuess: boolean } | undefined {
  const side = ['peer', 'discovery', 'client'].find((word) => section.toLowerCase().includes(word)) ?? ''
  const names = [side + compact(written), compact(written)]
  const exact = names.find((name) => flagsByName.has(name))
  const found = exact ?? names.map(misspellingOf).find((name) => name !== undefined)
  const row = flagRow(flagsByName.get(found ?? '') ?? '')
  return row && { row, isGuess: exact === undefined }
}

export function meansRootPassword(written: string): boolean {
  return /root[-_]?pa?[sw][a-z]*(?:[-_]file)?$/i.test(written)
}

function misspellingOf(name: string): string | undefined {
  const nearest = nearestName(name, flagsByName.keys())
  if (nearest === undefined || editDistance(name, nearest) > EDITS_MAX) return undefined
  // Another first letter or number makes another word, as in ETCD_URL_FILE and ETCD_ENABLE_V3.
  const outline = (text: string): string => text.charAt(0) + (/\d/.exec(text)?.[0] ?? '')
  return outline(name) === outline(nearest) ? nearest : undefined
}

/** Drops case, punctuation, the prefixes of variables, and the part of a section's name that flags lack. */
function compact(name: string): string {
  return name
    .toLowerCase()
    .replace(/^etcd[-_](?:cfg_)?/, '')
    .replace(/[^a-z0-9]/g, '')
    .replace('transportsecurity', '')
}
