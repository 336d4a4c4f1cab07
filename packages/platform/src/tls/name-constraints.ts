/** The names that a CA may certify (RFC 5280 section 4.2.1.10). As in Go, they apply to SANs, not subjects. */
import { isIP } from 'node:net'
import { type DerReader, expectDer } from './der.ts'
import { type GeneralNames, generalNames, hostOfUri, ipText, isDomain } from './general-names.ts'

export interface NameConstraints {
  readonly permitted: GeneralNames
  readonly excluded: GeneralNames
  /** Whether some constraint has a type that is not checked, such as a directory name. */
  readonly hasUnknown: boolean
}

export function readNameConstraints(extension: DerReader): NameConstraints {
  const lists = extension.enter()
  const [allowed = [], denied = []] = [0xa0, 0xa1].map((tag) =>
    lists.isNext(tag) ? lists.enter(tag).each((list) => list.enter().read()) : [],
  )
  const all = [...allowed, ...denied]
  expectDer(all.length > 0 && lists.nextTag === undefined && extension.nextTag === undefined)
  const { dns, ips, emails, uris, knownCount } = generalNames(all)
  const isSuffix = (name: string): boolean => isDomain(name.replace(/^\.(?=.)/, ''))
  const isValid =
    dns.every(isSuffix) &&
    ips.every(isRange) &&
    emails.every((email) => (email.includes('@') ? mailboxOf(email) !== undefined : isSuffix(email))) &&
    uris.every((uri) => isSuffix(uri) && isIP(uri) === 0)
  if (!isValid) throw new Error('invalid name constraint')
  return {
    permitted: generalNames(allowed),
    excluded: generalNames(denied),
    hasUnknown: knownCount < all.length,
  }
}

/** Bounds the work for one certificate and one CA. */
const COMPARISONS_MAX = 250_000

/** @returns a description of the first violation, or undefined if all names satisfy the constraints */
export function constraintViolation(constraints: NameConstraints, names: GeneralNames): string | undefined {
  const { permitted, excluded } = constraints
  if (names.knownCount * (permitted.knownCount + excluded.knownCount) > COMPARISONS_MAX)
    return 'too many names to compare'
  for (const ip of names.ips) {
    const what = `IP address ${ipText(ip)}`
    // ::ffff:10.0.0.1 matches the host 10.0.0.1, but would evade the IPv4 ranges.
    if (ip.length === 16 && isIP(ipText(ip)) === 4 && permitted.ips.length + excluded.ips.length > 0)
      return `${what} is written as IPv6`
    const isWithin = (range: Buffer): boolean => isInRange(ip, range)
    if (permitted.ips.length > 0 && !permitted.ips.some(isWithin)) return `${what} is not permitted`
    if (excluded.ips.some(isWithin)) return `${what} is excluded`
  }
  for (const [type, label] of [
    ['dns', 'DNS name'],
    ['uris', 'URI'],
    ['emails', 'email address'],
  ] as const) {
    for (const name of names[type]) {
      const { local, domain } = partsOf[type](name) ?? {}
      if (domain === undefined || !isDomain(domain)) return `${label} ${name} cannot be compared`
      const isWithin = (constraint: string): boolean => {
        const mailbox = type === 'emails' ? mailboxOf(constraint) : undefined
        if (mailbox === undefined) return isInDomain(domain, constraint.toLowerCase())
        return mailbox.local === local && mailbox.domain === domain
      }
      const mayStandFor = (constraint: string): boolean =>
        domain.startsWith('*') && parentOf(domain) !== '' && parentOf(domain) === parentOf(constraint)
      if (permitted[type].length > 0 && !permitted[type].some(isWithin))
        return `${label} ${name} is not permitted`
      if (excluded[type].some((constraint) => isWithin(constraint) || mayStandFor(constraint)))
        return `${label} ${name} is excluded`
    }
  }
  return undefined
}

interface NameParts {
  readonly local?: string
  /** In lower case. */
  readonly domain: string
}

const partsOf: Record<'dns' | 'uris' | 'emails', (name: string) => NameParts | undefined> = {
  dns: (name) => ({ domain: name.toLowerCase() }),
  uris: (uri) => {
    const domain = hostOfUri(uri).toLowerCase()
    return /^[^%:[]+$/.test(domain) && isIP(domain) === 0 ? { domain } : undefined
  },
  emails: mailboxOf,
}

/** Returns undefined for an invalid address, and for a local part with quotes or escapes. */
function mailboxOf(email: string): NameParts | undefined {
  const [, local = '', domain = ''] = /^([\w!#$%&'*+\-/=?^`{|}~.]+)@(.*)$/.exec(email) ?? []
  return local !== '' && isDomain(local) && isDomain(domain)
    ? { local, domain: domain.toLowerCase() }
    : undefined
}

/**
 * `example.com` covers itself and its subdomains, `.example.com` only subdomains, and an empty constraint everything.
 */
function isInDomain(name: string, constraint: string): boolean {
  if (constraint === '' || name === constraint) return true
  return name.endsWith(constraint.startsWith('.') ? constraint : `.${constraint}`)
}

function parentOf(name: string): string {
  return name.replace(/^[^.]*/, '').toLowerCase()
}

function isRange(range: Buffer): boolean {
  const mask = [...range.subarray(range.length / 2)].map((byte) => byte.toString(2).padStart(8, '0'))
  return (range.length === 8 || range.length === 32) && /^1*0*$/.test(mask.join(''))
}

function isInRange(ip: Buffer, range: Buffer): boolean {
  return (
    range.length === 2 * ip.length &&
    ip.every((byte, i) => ((byte ^ range[i]!) & range[ip.length + i]!) === 0)
  )
}
