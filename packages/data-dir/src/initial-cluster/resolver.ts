import { isIP } from 'node:net'
import { lookupHost, lookupServices } from '@etcd-ts/platform/dns'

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

export const systemResolver: Resolver = {
  async address(hostname) {
    try {
      const found = await lookupHost(hostname)
      return found.find((address) => isIP(address) === 4) ?? found[0]!
    } catch (error) {
      throw new Error(`lookup ${hostname}: ${reasonOf(error)}`, { cause: error })
    }
  },
  services: (name) => queryServices(name),
}

/** Queries `servers`, by default the system's. @throws Error */
export async function queryServices(
  name: string,
  servers?: readonly string[],
): Promise<readonly ServiceRecord[]> {
  try {
    const records = await lookupServices(name, { servers })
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
