/** Reads hosts(5), nsswitch.conf(5) and resolv.conf(5). Synchronously, because Node's pool may be waiting for a disk. */
import { readFileSync, statSync } from 'node:fs'
import { SocketAddress, isIP } from 'node:net'
import { hostname } from 'node:os'

export interface DnsSettings {
  readonly search: readonly string[]
  readonly ndots: number
  readonly timeoutMs: number
  readonly attempts: number
  /** Whether successive queries start with successive name servers. */
  readonly rotates: boolean
  /** Whether the name server is systemd-resolved, which is also behind the NSS source `resolve`. */
  readonly isSystemdStub: boolean
  /** False if there is a setting that only the C library implements. */
  readonly isUnderstood: boolean
}

/** The defaults of resolv.conf(5). */
export const QUERY_DEFAULTS = { timeoutMs: 5000, attempts: 2, rotates: false }

const KNOWN_OPTION = /^(?:(?:ndots|timeout|attempts):\d+|rotate|edns0|trust-ad|single-request(?:-reopen)?)$/
const LIBC_VARIABLES = ['LOCALDOMAIN', 'RES_OPTIONS', 'HOSTALIASES']

/** Parses a file again whenever it has changed. A missing file is empty; an unreadable one gives undefined. */
function parsed<T>(path: string, parse: (lines: string[][]) => T): () => T | undefined {
  let known: { readonly version: string; readonly value: T } | undefined
  return () => {
    try {
      const stats = statSync(path, { throwIfNoEntry: false })
      const version = [stats?.ino, stats?.size, stats?.ctimeMs].join()
      if (known?.version !== version) {
        const lines = (stats ? readFileSync(path, 'utf8') : '').replace(/[#;].*/g, '').split('\n')
        known = { version, value: parse(lines.map((line) => line.trim().split(/\s+/))) }
      }
      return known.value
    } catch {
      return undefined
    }
  }
}

/** Spells an IP address as a socket reports it. */
export function normalAddress(address: string): string {
  return isIP(address) === 6 && !address.includes('%')
    ? new SocketAddress({ address, family: 'ipv6' }).address
    : address
}

export const hostLines = parsed('/etc/hosts', (lines) =>
  lines.flatMap(([address = '', ...names]) =>
    isIP(address) === 0
      ? []
      : { address: normalAddress(address), names, keys: names.map((name) => name.toLowerCase()) },
  ),
)

/** The sources of host names in order, each with its actions, such as `resolve [!UNAVAIL=return]`. */
export const hostSources = parsed('/etc/nsswitch.conf', (lines): readonly string[] => {
  const line = lines.map((words) => words.join(' ')).find((text) => /^hosts ?:/.test(text))
  return line?.match(/\w+(?: ?\[.*?\])*/g)?.slice(1) ?? ['files', 'dns']
})

export const dnsSettings = parsed('/etc/resolv.conf', (lines): DnsSettings => {
  const options = lines.flatMap(([key, ...values]) => (key === 'options' ? values : []))
  const option = (name: string, usual: number): number =>
    Number(
      options.findLast((text) => KNOWN_OPTION.test(text) && text.startsWith(name))?.split(':')[1] ?? usual,
    )
  const search =
    lines.findLast(([key]) => key === 'search' || key === 'domain') ?? /\.(.+)/.exec(hostname()) ?? []
  return {
    search: search.slice(1).filter((domain) => domain !== '.'),
    // The defaults and the limits are glibc's.
    ndots: Math.min(option('ndots', 1), 15),
    timeoutMs: Math.min(option('timeout', QUERY_DEFAULTS.timeoutMs / 1000) || 1, 30) * 1000,
    attempts: Math.min(option('attempts', QUERY_DEFAULTS.attempts) || 1, 5),
    rotates: options.includes('rotate'),
    isSystemdStub: lines.find(([key]) => key === 'nameserver')?.[1] === '127.0.0.53',
    isUnderstood:
      options.every((text) => KNOWN_OPTION.test(text)) && !LIBC_VARIABLES.some((name) => name in process.env),
  }
})
