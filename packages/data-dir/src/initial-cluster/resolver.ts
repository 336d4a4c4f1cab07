import { Resolver as DnsResolver, lookup } from 'node:dns/promises'
import { isIP } from 'node:net'

export interface ServiceRecord {
  /** A host name, possibly with a trailing dot. */
  readonly target: string
  readonly port: number
}

export interface Resolver {
  /** The address of a host, preferably IPv4. @throws Error if it has none */
  address(hostname: string): Promise<string>
  /** The servers for `name` (`_service._tcp.domain`), the preferred one first. @throws Error if there is none */
  services(name: string): Promise<readonly ServiceRecord[]>
}

const QUERY = { timeout: 3_000, tries: 2 } as const

export const systemResolver: Resolver = {
  async address(hostname) {
    if (isIP(hostname) !== 0) return hostname
    try {
      const found = await lookup(hostname, { all: true, verbatim: true })
      const best = found.find((one) => one.family === 4) ?? found[0]
      if (best === undefined) throw new Error('no address')
      return best.address
    } catch (error) {
      throw new Error(`lookup ${hostname}: ${reasonOf(error)}`, { cause: error })
    }
  },
  services: (name) => queryServices(new DnsResolver(QUERY), name),
}

/** Queries the servers of `resolver`. @throws Error */
export async function queryServices(resolver: DnsResolver, name: string): Promise<readonly ServiceRecord[]> {
  try {
    const records = await resolver.resolveSrv(name)
    records.sort((a, b) => a.priority - b.priority || b.weight - a.weight)
    return records.map(({ name: target, port }) => ({ target, port }))
  } catch (error) {
    throw new Error(`lookup ${name}: ${reasonOf(error)}`, { cause: error })
  }
}

function reasonOf(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? String(error.code) : ''
  if (code === 'ENOTFOUND' || code === 'ENODATA' || code === 'NOTFOUND') return 'no such host'
  if (code === 'EAI_AGAIN' || code === 'ESERVFAIL') return 'server misbehaving'
  if (code === 'ETIMEOUT') return 'i/o timeout'
  return error instanceof Error ? error.message : String(error)
}
