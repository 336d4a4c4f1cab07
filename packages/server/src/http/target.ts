import { bytesOf, textOf } from '@etcd-ts/api'
import type { HttpRequest, HttpResponse } from './messages.ts'

/** What a request is for. */
export interface RequestTarget {
  /** Without escapes. */
  readonly path: string
  /** What follows the question mark, as it came. */
  readonly query: string
}

/** Paths that have to be looked at: with escapes, with bytes that are not ASCII, or that may not be clean. */
const NOT_PLAIN = /[%\x80-\xff]|\/[./]/

/** Path and query of a request target, by the rules of Go's `url.ParseRequestURI`; undefined when an escape is none. */
export function parseTarget(target: string): RequestTarget | undefined {
  const local = target.startsWith('/') ? target : target.replace(/^[a-zA-Z][a-zA-Z0-9+.-]*:\/\/[^/?]*/, '')
  const mark = local.indexOf('?')
  const path = mark < 0 ? local : local.slice(0, mark)
  const query = mark < 0 ? '' : local.slice(mark + 1)
  if (!NOT_PLAIN.test(path)) return { path, query }
  const decoded = unescape(path)
  return typeof decoded === 'string' ? { path: decoded, query } : undefined
}

/** An escape that is none, such as `%zz` or a `%` at the end. */
export interface BadEscape {
  readonly badEscape: string
}

/** Decodes `%xx`; the bytes, also those that stand for themselves, are read as `textOf` does. */
export function unescape(text: string): string | BadEscape {
  const bad = /%(?![0-9a-fA-F]{2}).{0,2}/s.exec(text)
  if (bad !== null) return { badEscape: bad[0] }
  // In place: `replace` would hold a hundred bytes for each escape, and a form can have millions.
  const bytes = Buffer.from(text, 'latin1')
  let length = 0
  for (let at = 0; at < bytes.length; at++) {
    if (text[at] !== '%') bytes[length++] = bytes[at]!
    else {
      bytes[length++] = parseInt(text.slice(at + 1, at + 3), 16)
      at += 2
    }
  }
  return textOf(bytes.subarray(0, length))
}

/** `path` without empty and dotted parts; a slash at its end stays. */
function clean(path: string): string {
  const names: string[] = []
  for (const name of path.split('/')) {
    if (name === '..') names.pop()
    else if (name !== '' && name !== '.') names.push(name)
  }
  const end = path.endsWith('/') && names.length > 0 ? '/' : ''
  return `/${names.join('/')}${end}`
}

/** What a path may hold as it is; the rest is escaped byte by byte. */
function escapePath(path: string): string {
  const bytes = Buffer.from(bytesOf(path)).toString('latin1')
  return bytes.replace(/[^A-Za-z0-9._~$&+,/:;=@-]/g, (byte) => {
    return `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`
  })
}

const HTML_ESCAPES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  '"': '&#34;',
  "'": '&#39;',
}

/** 400, as Go's server answers what it cannot read. */
export function sendBadTarget(response: HttpResponse): void {
  response.statusCode = 400
  response.setHeader('Content-Type', 'text/plain; charset=utf-8')
  response.setHeader('Connection', 'close')
  response.end('400 Bad Request')
}

/** Answers a request whose path has empty or dotted parts: 301 to the path without them. @returns whether it did */
export function redirectsToClean(
  request: HttpRequest,
  response: HttpResponse,
  { path, query }: RequestTarget,
): boolean {
  if (!/\/[./]/.test(path)) return false
  const cleaned = clean(path)
  if (cleaned === path) return false
  redirect(request, response, { path: cleaned, query })
  return true
}

/** Answers 301, as Go's server does. */
export function redirect(request: HttpRequest, response: HttpResponse, { path, query }: RequestTarget): void {
  const location = `${escapePath(path)}${query === '' ? '' : `?${query}`}`
  response.statusCode = 301
  response.setHeader('Location', location)
  const hasBody = request.method === 'GET' || request.method === 'HEAD'
  if (hasBody) response.setHeader('Content-Type', 'text/html; charset=utf-8')
  const href = location.replace(/[&<>"']/g, (character) => HTML_ESCAPES[character] ?? character)
  response.end(hasBody ? `<a href="${href}">Moved Permanently</a>.\n\n` : undefined)
}
