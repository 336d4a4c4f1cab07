/** DNS queries through c-ares, which needs no thread and can be cancelled. */
import { type SrvRecord, promises as dns } from 'node:dns'
import { isIP } from 'node:net'
import { systemClock } from '../clock.ts'
import { messageOf } from '../error-texts.ts'
import { QUERY_DEFAULTS, dnsSettings, hostLines, normalAddress } from './system-files.ts'

/** MAXNS of resolv.conf(5). */
const SERVERS_MAX = 3
/** c-ares ends a try after this time, whatever timeout it is given. */
const TRY_MS_MAX = 5000

let rotation = 0

interface QueryOptions {
  readonly signal?: AbortSignal | undefined
  /** Default: the system's name servers. */
  readonly servers?: readonly string[] | undefined
}

export function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code
}

/**
 * Queries the name servers one after the other, as resolv.conf(5) says and Go does (`tryOneName`). The next one is queried
 * only after a failure or the timeout, because it may have other records for the name. "No such name" is final.
 */
export async function query<T>(
  send: (resolver: dns.Resolver) => Promise<T>,
  { signal, servers }: QueryOptions,
): Promise<T> {
  const { timeoutMs, attempts, rotates } = dnsSettings() ?? QUERY_DEFAULTS
  servers ??= new dns.Resolver().getServers().slice(0, SERVERS_MAX)
  const first = rotates ? rotation++ : 0
  for (let i = 0; ; i++) {
    signal?.throwIfAborted()
    const resolver = new dns.Resolver({ timeout: timeoutMs, tries: Math.ceil(timeoutMs / TRY_MS_MAX) })
    resolver.setServers([servers[(first + i) % servers.length]!])
    const cancel = (): void => resolver.cancel()
    // Node checks the timeouts of c-ares only once a second. A response that has arrived during a pause still counts.
    const timer = systemClock.setTimer(timeoutMs, () => systemClock.soon(cancel))
    signal?.addEventListener('abort', cancel)
    try {
      return await send(resolver)
    } catch (error) {
      signal?.throwIfAborted()
      const code = codeOf(error)
      if (code === 'ENOTFOUND' || code === 'ENODATA') throw error
      if (i + 1 < attempts * servers.length) continue
      if (code !== 'ECANCELLED') throw error
      throw Object.assign(new Error(messageOf(error).replace(code, 'ETIMEOUT')), error, { code: 'ETIMEOUT' })
    } finally {
      timer.cancel()
      signal?.removeEventListener('abort', cancel)
    }
  }
}

/** The names of an address: all that the hosts file gives it, or else its PTR records. */
export async function lookupNames(address: string, signal?: AbortSignal): Promise<string[]> {
  if (isIP(address) === 0) return [] // a Unix socket
  const wanted = normalAddress(address)
  const names = hostLines()?.flatMap((line) => (line.address === wanted ? line.names : [])) ?? []
  return names.length > 0 ? names : query((resolver) => resolver.resolvePtr(arpaName(wanted)), { signal })
}

/** Node's `reverse` would build this name, but reports a failed server as "no such name". */
function arpaName(address: string): string {
  if (isIP(address) === 4) return `${address.split('.').reverse().join('.')}.in-addr.arpa`
  const [head = '', tail = ''] = address
    .replace(/%.*/, '')
    .split('::')
    .map((half) => half.replace(/(\w+):?/g, (_, group: string) => group.padStart(4, '0')))
  return `${(head + tail.padStart(32 - head.length, '0')).split('').reverse().join('.')}.ip6.arpa`
}

/** The SRV records of `_service._tcp.domain`, the preferred one first. */
export async function lookupServices(name: string, options: QueryOptions = {}): Promise<SrvRecord[]> {
  const records = await query((resolver) => resolver.resolveSrv(name), options)
  return records.sort((a, b) => a.priority - b.priority || b.weight - a.weight)
}
