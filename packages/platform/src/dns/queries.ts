/** DNS queries through c-ares, which needs no thread and can be cancelled. */
import { type SrvRecord, promises as dns } from 'node:dns'
import { isIP } from 'node:net'
import { systemClock } from '../clock.ts'
import { dnsSettings, hostLines, normalAddress } from './system-files.ts'

/** A name server's head start on the next. Its full timeout would outlast a dial. */
const NEXT_SERVER_MS = 500

interface QueryOptions {
  readonly signal?: AbortSignal | undefined
  /** Default: the system's name servers. */
  readonly servers?: readonly string[] | undefined
}

export function codeOf(error: unknown): string | undefined {
  return (error as NodeJS.ErrnoException).code
}

/**
 * Returns the first records that any name server sends. "No such name" counts only once the servers before have failed,
 * because a public fallback does not know private names.
 */
export async function query<T>(
  send: (resolver: dns.Resolver) => Promise<T>,
  { signal, servers }: QueryOptions,
): Promise<T> {
  signal?.throwIfAborted()
  const settings = dnsSettings()
  const resolver = new dns.Resolver(settings && { timeout: settings.timeoutMs, tries: settings.attempts })
  const [server, ...others] = servers ?? resolver.getServers()
  if (servers !== undefined || others.length > 0) resolver.setServers([server!])
  const ended = new AbortController()
  const end = (): void => {
    ended.abort()
    resolver.cancel()
  }
  signal?.addEventListener('abort', end)
  try {
    const first = send(resolver)
    if (others.length === 0) return await first
    return await new Promise<T>((resolve, reject) => {
      let next: Promise<T> | undefined
      const queryNext = (): Promise<T> => (next ??= query(send, { signal: ended.signal, servers: others }))
      systemClock.setTimer(NEXT_SERVER_MS, () => void queryNext().then(resolve, () => undefined))
      // c-ares would first use up its retries on this server.
      if (settings !== undefined)
        systemClock.setTimer(settings.timeoutMs, () => void queryNext().catch(reject))
      first
        .catch((error: unknown) =>
          codeOf(error) === 'ENOTFOUND' || codeOf(error) === 'ENODATA' ? first : queryNext(),
        )
        .then(resolve, reject)
    })
  } finally {
    signal?.removeEventListener('abort', end)
    end()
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
