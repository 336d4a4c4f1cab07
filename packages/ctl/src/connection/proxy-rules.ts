/** `HTTPS_PROXY` and `NO_PROXY` by the rules of grpc-go and Go's `httpproxy`, which differ from curl's and Node's. */
import { BlockList, isIP } from 'node:net'
import { unescape } from 'node:querystring'

export interface Address {
  readonly host: string
  readonly port: number
}

export interface Proxy extends Address {
  /** `user:password` */
  readonly credentials: string | undefined
}

const LOOPBACK = ['127.0.0.0/8', '::1']
const DEFAULT_PORT = 443

/** @returns the proxy's URL, or undefined for a direct connection */
export function proxyFor({ host, port }: Address, env: NodeJS.ProcessEnv): string | undefined {
  const proxy = env['HTTPS_PROXY'] || env['https_proxy']
  if (!proxy || host === 'localhost' || host === '') return undefined
  const exceptions = (env['NO_PROXY'] || env['no_proxy'] || '').toLowerCase().split(',')
  const target = { host: host.toLowerCase().replace(/%.*/, ''), port }
  return [...LOOPBACK, ...exceptions].some((entry) => matches(entry.trim(), target)) ? undefined : proxy
}

/** Ignores the scheme, as grpc-go does. @returns undefined if the URL is invalid */
export function parseProxy(text: string): Proxy | undefined {
  // With a scheme that it knows, `URL` would drop that scheme's default port.
  const url = `proxy://${text.replace(/^\w+:\/\//, '')}`
  if (!URL.canParse(url)) return undefined
  const { hostname, port, username, password } = new URL(url)
  return {
    host: hostname.replace(/^\[|\]$/g, ''),
    port: Number(port || DEFAULT_PORT),
    credentials: username || password ? unescape(`${username}:${password}`) : undefined,
  }
}

function matches(entry: string, { host, port }: Address): boolean {
  if (entry === '*') return true
  const [, network, bits] = /^(.*)\/(\d+)$/.exec(entry) ?? []
  if (network !== undefined) return isInNetwork(host, network, Number(bits))
  const [, name = entry, onlyPort] = /^\[(.*)\]:(\d*)$/.exec(entry) ?? /^([^:]*):(\d*)$/.exec(entry) ?? []
  if (name === '' || (onlyPort && onlyPort !== String(port))) return false
  if (isIP(host) !== 0) return isInNetwork(host, name)
  const domain = name.replace(/^\*\./, '.')
  return domain.startsWith('.') ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`)
}

/** @param bits the length of the prefix. Default: the whole address */
function isInNetwork(host: string, network: string, bits?: number): boolean {
  const bitsMax = isIP(network) === 4 ? 32 : 128
  if (isIP(host) === 0 || isIP(network) === 0 || (bits ?? 0) > bitsMax) return false
  const list = new BlockList()
  list.addSubnet(network, bits ?? bitsMax, familyOf(network))
  return list.check(host, familyOf(host))
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 4 ? 'ipv4' : 'ipv6'
}
