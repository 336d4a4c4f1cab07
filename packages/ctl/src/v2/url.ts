/** Reads and writes URLs by the lenient rules of Go's `net/url`, with its error texts. */
import { bytesOf, quote } from '@etcd-ts/api'

export interface HttpUrl {
  /** Lower case; not always http or https. */
  readonly scheme: string
  /** Escaped `name` or `name:password`, or empty. */
  readonly user: string
  /** With the port, if it has one, and brackets around an IPv6 address. */
  readonly host: string
  /** Escaped, with the leading slash, or empty. */
  readonly path: string
  /** Escaped, without the question mark, or empty. */
  readonly query: string
  /** The text after the scheme of a URL without a host, such as `localhost:2379`. */
  readonly opaque: string
}

/** Parses a URL. Without a scheme, http is assumed and the first segment is the host. @throws Error */
export function parseUrl(text: string): HttpUrl {
  const invalid = (reason: string): Error => new Error(`parse ${quote(text)}: ${reason}`)
  // oxlint-disable-next-line no-control-regex -- the check is for control characters
  if (/[\x00-\x1f\x7f]/.test(text)) throw invalid('net/url: invalid control character in URL')
  const [prefix = '', typed = ''] = /^([a-zA-Z][a-zA-Z0-9+.-]*):/.exec(text) ?? []
  const [, rest = '', query = ''] = /^([^?#]*)\??([^#]*)/.exec(text.slice(prefix.length))!
  if (prefix === '' && rest.startsWith(':')) throw invalid('missing protocol scheme')
  if (prefix === '' && !rest.startsWith('/') && /^[^/]*:/.test(rest)) {
    throw invalid('first path segment in URL cannot contain colon')
  }
  const scheme = prefix === '' ? 'http' : typed.toLowerCase()
  if (prefix !== '' && !rest.startsWith('/')) {
    return { scheme, user: '', host: '', path: '', query, opaque: rest }
  }
  const [, authority = '', path = ''] = /^(?:\/\/)?([^/]*)(.*)$/s.exec(rest)!
  const at = authority.lastIndexOf('@')
  const user = authority.slice(0, Math.max(at, 0))
  const host = authority.slice(at + 1)
  const problem = hostError(host) ?? escapeError(path) ?? escapeError(user)
  if (problem !== undefined) throw invalid(problem)
  return { scheme, user, host, path, query, opaque: '' }
}

function hostError(host: string): string | undefined {
  const isBracketed = host.startsWith('[')
  if (isBracketed && !host.includes(']')) return "missing ']' in host"
  const port = isBracketed ? host.slice(host.lastIndexOf(']') + 1) : (/:[^:]*$/.exec(host)?.[0] ?? '')
  if (!/^(:\d*)?$/.test(port)) return `invalid port ${quote(port)} after host`
  const escape = escapeError(host)
  if (escape !== undefined) return escape
  const foreign = /[ "<>\\^`{|}]/.exec(host)
  return foreign ? `invalid character ${quote(foreign[0])} in host name` : undefined
}

function escapeError(text: string): string | undefined {
  const escape = /%(?![0-9a-fA-F]{2}).{0,2}/.exec(text)
  return escape ? `invalid URL escape ${quote(escape[0])}` : undefined
}

export function urlText({ scheme, user, host, path, query, opaque }: HttpUrl): string {
  const location = opaque === '' ? `//${user === '' ? '' : `${user}@`}${host}${path}` : opaque
  return `${scheme}:${location}${query === '' ? '' : `?${query}`}`
}

/** Appends the unescaped absolute `path` to `base`, and sets `query`, sorted by name. */
export function below(base: HttpUrl, path: string, query: Readonly<Record<string, string>> = {}): HttpUrl {
  return { ...base, path: cleanPath(base.path + escaped(path, PATH_LETTER)), query: encodeForm(query) }
}

/** Encodes a form body or query string, sorted by name. */
export function encodeForm(values: Readonly<Record<string, string>>): string {
  const escape = (text: string): string => escaped(text, QUERY_LETTER).replaceAll('%20', '+')
  const pairs = Object.entries(values).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return pairs.map(([name, value]) => `${escape(name)}=${escape(value)}`).join('&')
}

/** Characters that need no escaping in a path and in a query. */
const PATH_LETTER = /[A-Za-z0-9\-_.~$&+,/:;=@]/
const QUERY_LETTER = /[A-Za-z0-9\-_.~]/

function escaped(text: string, plain: RegExp): string {
  return Array.from(bytesOf(text), (byte) => {
    const letter = String.fromCharCode(byte)
    return plain.test(letter) ? letter : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
  }).join('')
}

/** Resolves `.`, `..` and empty segments. A trailing slash is kept. */
function cleanPath(path: string): string {
  const kept: string[] = []
  for (const segment of path.split('/')) {
    if (segment === '..') kept.pop()
    else if (segment !== '' && segment !== '.') kept.push(segment)
  }
  const clean = `/${kept.join('/')}`
  return path.endsWith('/') && kept.length > 0 ? `${clean}/` : clean
}
