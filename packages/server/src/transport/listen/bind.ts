import { once } from 'node:events'
// oxlint-disable-next-line no-restricted-imports -- socket files, not files of the member
import { lstatSync, rmSync } from 'node:fs'
import { type AddressInfo, type ListenOptions, type Server, connect, isIP } from 'node:net'
import { lookupHost } from '@etcd-ts/platform/dns'
import { type EndpointUrl, isUnix, socketPath } from '../../common/config/index.ts'

const BACKLOG = 4096

/** With port 0, the port assigned for a host's first address may be taken on another, so binding is retried. */
const PORT_CHOICES_MAX = 10

/**
 * Errors that mean the machine lacks the address, such as ::1 with IPv6 disabled. EINVAL covers link-local addresses,
 * which a look-up returns without a zone.
 */
const ABSENT: ReadonlySet<string> = new Set(['EADDRNOTAVAIL', 'EAFNOSUPPORT', 'EPROTONOSUPPORT', 'EINVAL'])

const IPV4_MAPPED = /^::ffff:(?=\d+\.)/

const WILDCARD = /^(?:[0:]*|0\.0\.0\.0)$/

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'bind: address already in use',
  EADDRNOTAVAIL: 'bind: cannot assign requested address',
  EACCES: 'bind: permission denied',
  ENOTFOUND: 'no such host',
}

/**
 * Listens on `url`. A hostname is bound on all of its local addresses, with one port, because clients differ in which
 * address they try. If any of them is in use, none is bound: clients would otherwise be split between two processes.
 *
 * As in Go, `0.0.0.0`, `::` and an empty host each mean both IPv4 and IPv6. Each family gets its own socket, because
 * a dual-stack socket would report IPv4 clients as `::ffff:a.b.c.d`.
 *
 * @param create creates the server for one address
 * @param others the other listen URLs of this member; a hostname or wildcard skips the addresses that they bind
 * @param reusePort sets SO_REUSEPORT on TCP sockets, except with port 0, which could then be one that is in use
 * @returns at least one server
 * @throws Error with etcd's message: `listen tcp HOST:PORT: bind: address already in use`
 */
export async function bind(
  url: EndpointUrl,
  create: () => Server,
  others: readonly EndpointUrl[] = [],
  reusePort = false,
): Promise<Server[]> {
  try {
    if (isUnix(url)) return [await bindSocketFile(socketPath(url), create)]
    const addresses = await addressesOf(url, others)
    for (let choices = 1; ; choices++) {
      try {
        return await bindAll(addresses, url.port, create, reusePort && url.port !== 0)
      } catch (error) {
        if (url.port !== 0 || codeOf(error) !== 'EADDRINUSE' || choices === PORT_CHOICES_MAX) throw error
      }
    }
  } catch (error) {
    const where = isUnix(url) ? `unix ${socketPath(url)}` : `tcp ${url.host}`
    throw new Error(`listen ${where}: ${REASONS[codeOf(error)] ?? (error as Error).message}`, {
      cause: error,
    })
  }
}

async function addressesOf(
  { hostname, port }: EndpointUrl,
  others: readonly EndpointUrl[],
): Promise<string[]> {
  const taken = others.filter((other) => port !== 0 && other.port === port).map((other) => other.hostname)
  const host = hostname.replace(IPV4_MAPPED, '')
  if (WILDCARD.test(host)) {
    const [own, other] = isIP(host) === 6 ? ['::', '0.0.0.0'] : ['0.0.0.0', '::']
    return taken.some((name) => isIP(name) !== isIP(own)) ? [own] : [own, other]
  }
  if (isIP(host) !== 0) return [host]
  const found = (await lookupHost(hostname)).map((address) => address.replace(IPV4_MAPPED, ''))
  // Always include 127.0.0.1: etcdctl dials it by default, and some resolvers return only the first match in the
  // hosts file.
  const addresses = [...new Set(hostname === 'localhost' ? ['127.0.0.1', ...found] : found)]
  const left = addresses.filter(
    (address) =>
      !taken.some((name) => name === address || (WILDCARD.test(name) && isIP(name) === isIP(address))),
  )
  return left.length > 0 ? left : addresses
}

async function bindAll(
  addresses: readonly string[],
  port: number,
  create: () => Server,
  reusePort: boolean,
): Promise<Server[]> {
  const servers: Server[] = []
  let absent: unknown
  for (const host of addresses) {
    try {
      const server = await listen(create(), { host, port, reusePort, ipv6Only: isIP(host) === 6 })
      port = (server.address() as AddressInfo).port
      servers.push(server)
    } catch (error) {
      if (!ABSENT.has(codeOf(error))) {
        for (const server of servers) server.close()
        throw error
      }
      absent ??= error
    }
  }
  if (servers.length === 0) throw absent
  return servers
}

/** Replaces a socket file left by a killed process. Unlike etcd, never removes a live socket or another file. */
async function bindSocketFile(path: string, create: () => Server): Promise<Server> {
  const found = lstatSync(path, { throwIfNoEntry: false })
  if (found?.isSocket() === false)
    throw new Error('bind: the path exists and is not a socket; remove it or choose another path')
  if (found !== undefined && (await isAbandoned(path))) rmSync(path, { force: true })
  return listen(create(), { path })
}

async function isAbandoned(path: string): Promise<boolean> {
  const probe = connect(path)
  try {
    await once(probe, 'connect')
    return false
  } catch (error) {
    return codeOf(error) === 'ECONNREFUSED'
  } finally {
    probe.destroy()
  }
}

async function listen(server: Server, at: ListenOptions & { reusePort?: boolean }): Promise<Server> {
  await once(server.listen({ ...at, backlog: BACKLOG }), 'listening')
  // A failed accept, for example for lack of file descriptors, must not crash the process.
  return server.on('error', () => undefined)
}

function codeOf(error: unknown): string {
  return (error as NodeJS.ErrnoException).code ?? ''
}
