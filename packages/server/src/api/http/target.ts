import { STATUS_CODES } from 'node:http'
import { bytesOf, textOf } from '@etcd-ts/api'
import { type Task, runToCompletion } from '@etcd-ts/platform'
import type { HttpRequest, HttpResponse } from './messages.ts'

export interface RequestTarget {
  /** Percent-decoded. */
  readonly path: string
  /** The raw text after the question mark. */
  readonly query: string
}

/** Paths that need the slow path: those with escapes, non-ASCII bytes, or possibly empty or dot segments. */
const NOT_PLAIN = /[%\x80-\xff]|\/[./]/

/** Follows Go's `url.ParseRequestURI`. @returns undefined for an invalid escape in the path */
export function parseTarget(target: string): RequestTarget | undefined {
  const local = target.startsWith('/') ? target : target.replace(/^[a-zA-Z][a-zA-Z0-9+.-]*:\/\/[^/?]*/, '')
  const mark = local.indexOf('?')
  const path = mark < 0 ? local : local.slice(0, mark)
  const query = mark < 0 ? '' : local.slice(mark + 1)
  if (!NOT_PLAIN.test(path)) return { path, query }
  const decoded = runToCompletion(unescape(path))
  return typeof decoded === 'string' ? { path: decoded, query } : undefined
}

/** An invalid escape, such as `%zz` or a trailing `%`. */
export interface BadEscape {
  readonly badEscape: string
}

/** Decodes `%xx` escapes, and converts the resulting bytes to a string with `textOf`. @param isQuery also decodes `+` */
export function* unescape(text: string, isQuery = false): Task<string | BadEscape> {
  const bad = /%(?![0-9a-fA-F]{2}).{0,2}/s.exec(text)
  if (bad !== null) return { badEscape: bad[0] }
  // Decode in place: `replace` would hold about 100 bytes per escape, and a form can contain millions.
  const bytes = Buffer.from(text, 'latin1')
  let decoded = ''
  let length = 0
  for (let at = 0; at < bytes.length; at++) {
    let byte = bytes[at]!
    if (byte === PERCENT) byte = hexDigit(bytes[++at]!) * 16 + hexDigit(bytes[++at]!)
    else if (isQuery && byte === PLUS) byte = SPACE
    // A step ends between UTF-8 sequences, which have at most three continuation bytes.
    if (length >= BYTES_PER_STEP && ((byte & 0xc0) !== 0x80 || length === BYTES_PER_STEP + 3)) {
      decoded += textOf(bytes.subarray(0, length))
      length = 0
      yield
    }
    bytes[length++] = byte
  }
  return decoded + textOf(bytes.subarray(0, length))
}

const BYTES_PER_STEP = 16 * 1024
const [SPACE, PERCENT, PLUS] = [0x20, 0x25, 0x2b]

function hexDigit(byte: number): number {
  return byte <= 0x39 ? byte - 0x30 : (byte | 0x20) - 0x57
}

/** Resolves empty, `.` and `..` segments. A trailing slash is kept. */
function clean(path: string): string {
  const names: string[] = []
  for (const name of path.split('/')) {
    if (name === '..') names.pop()
    else if (name !== '' && name !== '.') names.push(name)
  }
  const end = path.endsWith('/') && names.length > 0 ? '/' : ''
  return `/${names.join('/')}${end}`
}

/** Percent-encodes each byte that is not allowed in a path. */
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

export function sendBadRequest(response: HttpResponse): void {
  response.statusCode = 400
  response.setHeader('Content-Type', 'text/plain; charset=utf-8')
  response.setHeader('Connection', 'close')
  response.end('400 Bad Request')
}

/** Redirects a path with empty or dot segments to its clean form. @returns whether it did */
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

/** Sends the headers and body of Go's `http.Redirect`. The status is 307 in etcd 3.7, and 301 in the releases with a v2 API. */
export function redirect(request: HttpRequest, response: HttpResponse, { path, query }: RequestTarget): void {
  const location = `${escapePath(path)}${query === '' ? '' : `?${query}`}`
  response.statusCode = /^\/v2(\/|$)/.test(path) ? 301 : 307
  response.setHeader('Location', location)
  const hasBody = request.method === 'GET' || request.method === 'HEAD'
  if (hasBody) response.setHeader('Content-Type', 'text/html; charset=utf-8')
  const href = location.replace(/[&<>"']/g, (character) => HTML_ESCAPES[character] ?? character)
  response.end(hasBody ? `<a href="${href}">${STATUS_CODES[response.statusCode]}</a>.\n\n` : undefined)
}
