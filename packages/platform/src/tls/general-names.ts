/** The names in a SAN or name constraints extension (RFC 5280 section 4.2.1.6). */
import { isAscii } from 'node:buffer'
import { SocketAddress, isIP } from 'node:net'
import type { DerValue } from './der.ts'

export interface GeneralNames {
  readonly dns: readonly string[]
  /** 4 or 16 bytes; in a name constraint, a mask of the same length follows. */
  readonly ips: readonly Buffer[]
  readonly emails: readonly string[]
  readonly uris: readonly string[]
  /** The total number of names of the four types above. */
  readonly knownCount: number
}

const EMAIL = 0x81
const DNS = 0x82
const URI = 0x86
const IP = 0x87

/** Groups names by type. @throws Error if one is malformed */
export function generalNames(values: readonly DerValue[]): GeneralNames {
  const contents = (wanted: number): Buffer[] =>
    values.filter(({ tag }) => tag === wanted).map(({ content }) => content)
  const texts = (tag: number): string[] =>
    contents(tag).map((content) => {
      if (!isAscii(content)) throw new Error(`the name ${content.toString()} is not ASCII`)
      return content.toString()
    })
  const names = { dns: texts(DNS), ips: contents(IP), emails: texts(EMAIL), uris: texts(URI) }
  return { ...names, knownCount: Object.values(names).flat().length }
}

/** Whether a name is empty, or consists of non-empty labels of visible ASCII characters. */
export function isDomain(name: string): boolean {
  return name === '' || name.split('.').every((label) => /^[!-~]+$/.test(label))
}

function authorityOf(uri: string): string {
  return /^(?:[a-z][a-z\d+.-]*:)?\/\/([^/?#]*)/i.exec(uri)?.[1] ?? ''
}

/** The host of a URI without its port; empty if it has none. */
export function hostOfUri(uri: string): string {
  return authorityOf(uri).replace(/^.*@/, '').replace(/:\d*$/, '')
}

/** Requires a well-formed user and host, no control characters, and no invalid escapes outside the query. */
export function isUri(uri: string): boolean {
  return (
    !/\p{Cc}/u.test(uri) &&
    !/%(?![\da-f]{2})/i.test(uri.replace(/\?[^#]*/, '')) &&
    !/[ \\^`{|}]/.test(authorityOf(uri)) &&
    isDomain(hostOfUri(uri))
  )
}

/** Formats a 4- or 16-byte address canonically. An IPv4-mapped address is formatted as IPv4. */
export function ipText(bytes: Buffer): string {
  return bytes.length === 4
    ? bytes.join('.')
    : canonicalIp(bytes.toString('hex').replace(/.{4}(?=.)/g, '$&:'))
}

/** Converts any spelling of an address to the form that `ipText` returns. */
export function canonicalIp(address: string): string {
  if (isIP(address) !== 6) return address
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '')
}

/** Matches a host or IP against SANs, never the common name. @returns Go's error text, or undefined on a match */
export function hostMismatch(
  { dns, ips }: Pick<GeneralNames, 'dns' | 'ips'>,
  host: string,
): string | undefined {
  const address = host.replace(/^\[(.*)\]$/, '$1')
  if (isIP(address) !== 0) {
    const own = ips.map(ipText)
    if (own.includes(canonicalIp(address))) return undefined
    return own.length === 0
      ? `x509: cannot validate certificate for ${address} because it doesn't contain any IP SANs`
      : `x509: certificate is valid for ${own.join(', ')}, not ${address}`
  }
  if (dns.some((pattern) => matches(lowerAscii(pattern), lowerAscii(host)))) return undefined
  return dns.length === 0
    ? `x509: certificate is not valid for any names, but wanted to match ${host}`
    : `x509: certificate is valid for ${dns.join(', ')}, not ${host}`
}

/** `toLowerCase` alone would turn the Kelvin sign into a k. */
function lowerAscii(text: string): string {
  return text.replace(/[A-Z]+/g, (letters) => letters.toLowerCase())
}

/** A wildcard matches exactly one label, the leftmost, and only in a well-formed hostname. */
function matches(pattern: string, host: string): boolean {
  const name = host.replace(/\.$/, '')
  if (!isHostName(name) || !isHostName(pattern.replace(/^\*\./, ''))) return pattern === host && name !== ''
  return pattern === name || pattern === name.replace(/^[^.]+/, '*')
}

function isHostName(name: string): boolean {
  return name.split('.').every((label) => /^\w[\w-]*$/.test(label))
}
