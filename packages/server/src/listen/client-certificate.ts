import { lookup, reverse } from 'node:dns/promises'
import type { TLSSocket } from 'node:tls'
import {
  type AllowedNames,
  type Certificate,
  CertificateError,
  type TrustedCas,
  canonicalIp,
  hostMismatch,
  verifyAllowedName,
  verifyHandshake,
} from '@etcd-ts/platform/tls'

/** A listener's requirements for client certificates. */
export interface ClientCertificateRules extends AllowedNames {
  /** The trusted CAs in PEM; undefined means the system CAs. */
  readonly ca: string | undefined
  readonly revokedSerials: ReadonlySet<bigint>
  /** Whether the certificate's SANs, if it has any, must match the client's address. */
  readonly checksAddress: boolean
}

export interface NameResolver {
  reverse(address: string): Promise<readonly string[]>
  lookup(name: string): Promise<readonly string[]>
}

const systemResolver: NameResolver = {
  reverse: (address) => reverse(address),
  lookup: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
}

/** @param cas parsed from `rules.ca` @returns the chain's common names, leaf first @throws CertificateError */
export async function verifyClient(
  socket: TLSSocket,
  rules: ClientCertificateRules,
  cas: TrustedCas,
): Promise<readonly string[]> {
  const chain = verifyHandshake(socket, { cas, role: 'client', revokedSerials: rules.revokedSerials })
  const [leaf] = chain
  verifyAllowedName(leaf, rules)
  if (rules.checksAddress) {
    const mismatch = await addressMismatch(
      leaf.altNames,
      canonicalIp(socket.remoteAddress ?? ''),
      systemResolver,
    )
    if (mismatch !== undefined) throw new CertificateError(mismatch, leaf)
  }
  return chain.map(({ subject }) => subject.commonName)
}

/**
 * Checks that some SAN is `address`, matches its reverse lookup, or resolves to it. A certificate without DNS or IP
 * SANs passes.
 *
 * @returns the error message, or undefined on a match
 */
export async function addressMismatch(
  names: Pick<Certificate['altNames'], 'dns' | 'ips'>,
  address: string,
  resolver: NameResolver,
): Promise<string | undefined> {
  const { dns: dnsNames, ips } = names
  if (ips.length > 0) {
    const mismatch = hostMismatch(names, address)
    if (mismatch === undefined || dnsNames.length === 0) return mismatch
  }
  if (dnsNames.length === 0) return undefined
  const wildcards = dnsNames.filter((name) => name.startsWith('*.')).map((name) => name.slice(1))
  const hosts = dnsNames.filter((name) => !name.startsWith('*.'))
  const known = await resolver.reverse(address).catch((): string[] => [])
  for (const name of known.map((text) => text.replace(/\.$/, ''))) {
    if (hosts.includes(name) || wildcards.some((wildcard) => name.endsWith(wildcard))) return undefined
  }
  for (const name of hosts) {
    const addresses = await resolver.lookup(name).catch((): string[] => [])
    if (addresses.includes(address)) return undefined
  }
  return `tls: "${address}" does not match any of DNSNames ${JSON.stringify(dnsNames)}`
}
