/** The names in the extensions of a certificate (RFC 5280 section 4.2.1.6), and which hosts they stand for. */
import { isAscii } from 'node:buffer'
import { SocketAddress, isIP } from 'node:net'
import type { DerValue } from './der.ts'

export interface GeneralNames {
  readonly dns: readonly string[]
  /** 4 or 16 bytes; in a name constraint, a mask of the same length follows. */
  readonly ips: readonly Buffer[]
  readonly emails: readonly string[]
  readonly uris: readonly string[]
  /** How many are of the four types above. */
  readonly knownCount: number
}

const EMAIL = 0x81
const DNS = 0x82
const URI = 0x86
const IP = 0x87

/** Sorts names by their types. @throws Error if one is malformed */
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

/** Whether a name has only visible characters, and no empty label unless it is empty itself. */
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

/** Whether it has no control character and no broken escape outside its query, and a well-formed user and host. */
export function isUri(uri: string): boolean {
  return (
    !/\p{Cc}/u.test(uri) &&
    !/%(?![\da-f]{2})/i.test(uri.replace(/\?[^#]*/, '')) &&
    !/[ \\^`{|}]/.test(authorityOf(uri)) &&
    isDomain(hostOfUri(uri))
  )
}

/** The usual text of an address of 4 or 16 bytes. An IPv4 address within IPv6 has the text of IPv4. */
export function ipText(bytes: Buffer): string {
  return bytes.length === 4
    ? bytes.join('.')
    : canonicalIp(bytes.toString('hex').replace(/.{4}(?=.)/g, '$&:'))
}

/** The same for any spelling of an address. */
export function canonicalIp(address: string): string {
  if (isIP(address) !== 6) return address
  return new SocketAddress({ address, family: 'ipv6' }).address.replace(/^::ffff:(?=\d+\.)/, '')
}

/**
 * Why a certificate with these alternative names is not valid for a host name or IP address, in Go's words; undefined if it is.
 * The common name never counts.
 */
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

/** A wildcard stands for exactly one label, the first, and only in a well-formed host name. */
function matches(pattern: string, host: string): boolean {
  const name = host.replace(/\.$/, '')
  if (!isHostName(name) || !isHostName(pattern.replace(/^\*\./, ''))) return pattern === host && name !== ''
  return pattern === name || pattern === name.replace(/^[^.]+/, '*')
}

function isHostName(name: string): boolean {
  return name.split('.').every((label) => /^\w[\w-]*$/.test(label))
}
