import { lookup, reverse } from 'node:dns/promises'
import {
  type DetailedPeerCertificate,
  type PeerCertificate,
  type TLSSocket,
  checkServerIdentity,
} from 'node:tls'
import { certificateTexts } from '@etcd-ts/platform'
import { type PeerIdentity, identityFault } from '../peer/peer-tls.ts'
import { serialText } from './revoked-serials.ts'

/** What a listener requires of a client after the TLS handshake. */
export interface ClientCertificateRules {
  /** Whether the client must present a certificate with a valid chain. */
  readonly isRequired: boolean
  /** In the form of `serialText`. */
  readonly revokedSerials: ReadonlySet<string>
  /** The names that certificates may have. */
  readonly identity: PeerIdentity
  /** Whether a certificate with host names or addresses must contain the client's. */
  readonly checksAddress: boolean
}

/** DNS queries. */
export interface NameResolver {
  /** The names of an address. */
  reverse(address: string): Promise<readonly string[]>
  /** The addresses of a name. */
  lookup(name: string): Promise<readonly string[]>
}

const systemResolver: NameResolver = {
  reverse: (address) => reverse(address),
  lookup: async (name) => (await lookup(name, { all: true })).map(({ address }) => address),
}

/** Why a connection is refused; undefined if it is accepted. */
export async function connectionFault(
  socket: TLSSocket,
  rules: ClientCertificateRules,
  resolver: NameResolver = systemResolver,
): Promise<Error | undefined> {
  const certificate = presented(socket)
  if (rules.isRequired) {
    if (certificate === undefined) return new Error("tls: client didn't provide a certificate")
    if (!socket.authorized) {
      const code = String(socket.authorizationError)
      return new Error(`tls: failed to verify client certificate: ${certificateTexts[code] ?? code}`)
    }
    const fault = identityFault(rules.identity, certificate)
    if (fault !== undefined) return fault
  }
  if (certificate === undefined) return undefined
  for (const serial of serialsOf(certificate)) {
    if (rules.revokedSerials.has(serialText(serial)))
      return new Error(`transport: certificate serial ${serial} revoked`)
  }
  return rules.checksAddress
    ? addressFault(certificate, plainAddress(socket.remoteAddress ?? ''), resolver)
    : undefined
}

/** The subject of the certificate that a client has shown, like `O=etcd,CN=web`; undefined without one. */
export function subjectOf(socket: TLSSocket): string | undefined {
  const certificate = presented(socket)
  if (certificate === undefined) return undefined
  return Object.entries(certificate.subject)
    .map(([name, value]) => `${name}=${String(value)}`)
    .join()
}

function presented(socket: TLSSocket): DetailedPeerCertificate | undefined {
  // The result is null after the connection has closed, and an empty object if there is no certificate.
  const certificate: Partial<DetailedPeerCertificate> | null = socket.getPeerCertificate(true)
  return certificate?.raw === undefined ? undefined : socket.getPeerCertificate(true)
}

function serialsOf(leaf: DetailedPeerCertificate): readonly string[] {
  const seen = new Set<DetailedPeerCertificate>()
  for (
    let at: DetailedPeerCertificate | undefined = leaf;
    at !== undefined && !seen.has(at);
    at = at.issuerCertificate
  )
    seen.add(at)
  return [...seen].map((certificate) => certificate.serialNumber)
}

/**
 * Why a certificate does not belong to the host at `address`; undefined if it does, or if it contains no host. One of its names
 * must be a name of the address, or resolve to it.
 */
export async function addressFault(
  certificate: PeerCertificate,
  address: string,
  resolver: NameResolver,
): Promise<Error | undefined> {
  const entries = (certificate.subjectaltname ?? '').split(', ')
  const dnsNames = entries
    .filter((entry) => entry.startsWith('DNS:'))
    .map((entry) => entry.slice('DNS:'.length))
  const hasAddresses = entries.some((entry) => entry.startsWith('IP Address:'))
  if (hasAddresses) {
    const fault = checkServerIdentity(address, certificate)
    if (fault === undefined || dnsNames.length === 0) return fault
  }
  if (dnsNames.length === 0) return undefined
  const wildcards = dnsNames.filter((name) => name.startsWith('*.')).map((name) => name.slice(1))
  const names = dnsNames.filter((name) => !name.startsWith('*.'))
  const known = await resolver.reverse(address).catch((): string[] => [])
  for (const name of known.map((text) => text.replace(/\.$/, ''))) {
    if (names.includes(name) || wildcards.some((wildcard) => name.endsWith(wildcard))) return undefined
  }
  for (const name of names) {
    const addresses = await resolver.lookup(name).catch((): string[] => [])
    if (addresses.includes(address)) return undefined
  }
  return new Error(`tls: "${address}" does not match any of DNSNames ${JSON.stringify(dnsNames)}`)
}

/** Converts `::ffff:1.2.3.4`, from a socket for IPv6 and IPv4, into the usual form of an IPv4 address. */
function plainAddress(address: string): string {
  return address.replace(/^::ffff:(?=\d+\.)/, '')
}
