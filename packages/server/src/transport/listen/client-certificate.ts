import { setMaxListeners } from 'node:events'
import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { lookupHost, lookupNames } from '@etcd-ts/platform/dns'
import {
  type AllowedNames,
  type Certificate,
  CertificateError,
  type Chain,
  type RevokedSerials,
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
  /** Whether the certificate's SANs, if it has any, must match the client's address. */
  readonly checksAddress: boolean
  /** Whether `verifiedChainOf` knows the listener's connections. A chain takes several kilobytes. */
  readonly keepsChain: boolean
}

export interface NameResolver {
  reverse(address: string, signal: AbortSignal): Promise<readonly string[]>
  lookup(name: string, signal: AbortSignal): Promise<readonly string[]>
}

const systemResolver: NameResolver = {
  reverse: lookupNames,
  lookup: (name, signal) => lookupHost(name, { signal }),
}

const chains = new WeakMap<Socket, Chain>()

/** The chain that `verifyClient` has accepted, if its rules said to keep it. */
export function verifiedChainOf(socket: Socket): Chain | undefined {
  return chains.get(socket)
}

/** @param cas parsed from `rules.ca` @throws CertificateError */
export async function verifyClient(
  socket: TLSSocket,
  rules: ClientCertificateRules,
  cas: TrustedCas,
  revokedSerials: RevokedSerials,
): Promise<Chain> {
  const chain = verifyHandshake(socket, { cas, role: 'client', revokedSerials })
  const [leaf] = chain
  verifyAllowedName(leaf, rules)
  if (rules.checksAddress) {
    const decided = new AbortController()
    socket.once('close', () => decided.abort())
    const mismatch = await addressMismatch(
      leaf.altNames,
      canonicalIp(socket.remoteAddress ?? ''),
      systemResolver,
      decided,
    )
    if (mismatch !== undefined) throw new CertificateError(mismatch, leaf)
  }
  if (rules.keepsChain) chains.set(socket, chain)
  return chain
}

/**
 * Checks that some SAN is `address`, matches its reverse lookup, or resolves to it. A certificate without DNS or IP
 * SANs passes.
 *
 * @param decided cancels the look-ups; aborted here once the result is known
 * @returns the error message, or undefined on a match
 */
export async function addressMismatch(
  names: Pick<Certificate['altNames'], 'dns' | 'ips'>,
  address: string,
  resolver: NameResolver,
  decided = new AbortController(),
): Promise<string | undefined> {
  const { dns: dnsNames, ips } = names
  if (ips.length > 0) {
    const mismatch = hostMismatch(names, address)
    if (mismatch === undefined || dnsNames.length === 0) return mismatch
  }
  if (dnsNames.length === 0) return undefined
  const wildcards = dnsNames.filter((name) => name.startsWith('*.')).map((name) => name.slice(1))
  const hosts = dnsNames.filter((name) => !name.startsWith('*.'))
  const isListed = (name: string): boolean =>
    hosts.includes(name) || wildcards.some((wildcard) => name.endsWith(wildcard))
  const { signal } = decided
  setMaxListeners(hosts.length + 1, signal)
  // Concurrently, so that a slow name does not delay the one that matches.
  const checks = [
    resolver
      .reverse(address, signal)
      .then((known) => known.some((name) => isListed(name.replace(/\.$/, '')))),
    ...hosts.map(async (name) => (await resolver.lookup(name, signal)).includes(address)),
  ]
  const hasMatch = await new Promise<boolean>((resolve) => {
    void Promise.allSettled(checks.map(async (check) => (await check) && resolve(true))).then(() =>
      resolve(false),
    )
  })
  decided.abort()
  return hasMatch ? undefined : `tls: "${address}" does not match any of DNSNames ${JSON.stringify(dnsNames)}`
}
