import { quote } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'
import { unescape } from '../http/target.ts'

/** The parameters of a request. If a name is repeated, the first value wins. */
export type Form = ReadonlyMap<string, string>

/** Malformed request parameters. The message is etcd's. */
export class FormError extends Error {
  override readonly name = 'FormError'
}

export const FORM_BYTES_MAX = 10 * 1024 * 1024

/** The limit of Go's `net/url`. Each pair takes far more memory than its text. */
const PAIRS_MAX = 10_000

/** Characters that require decoding or validation. Text without them takes the fast path. */
const NOT_PLAIN = /[%+;\x80-\uffff]/

const TOKEN = /^[!#$%&'*+.^_`|~0-9A-Za-z-]+/
const PARAMETER =
  /^\s*;\s*([!#$%&'*+.^_`|~0-9A-Za-z-]+)\s*=\s*([!#$%&'*+.^_`|~0-9A-Za-z-]+|"(?:[^"\\\r\n]|\\.)*")/

/** Parameters in `body` take precedence over those in the percent-encoded `query`. @throws FormError */
export function* parseForm(query: string, body: string | undefined): Task<Form> {
  const form = new Map<string, string>()
  const problems = [
    body === undefined ? undefined : yield* addPairs(form, body),
    yield* addPairs(form, query),
  ]
  const problem = problems.find((text) => text !== undefined)
  if (problem !== undefined) throw new FormError(problem)
  return form
}

/** @returns an error message if a pair is malformed */
function* addPairs(form: Map<string, string>, text: string): Task<string | undefined> {
  if (text === '') return undefined
  const isPlain = !NOT_PLAIN.test(text)
  let problem: string | undefined
  const pairs = text.split('&', PAIRS_MAX + 1)
  if (pairs.length > PAIRS_MAX) return 'number of URL query parameters exceeded limit'
  for (const pair of pairs) {
    if (pair === '') continue
    if (pair.includes(';')) return 'invalid semicolon separator in query'
    const sign = pair.indexOf('=')
    const rawName = sign < 0 ? pair : pair.slice(0, sign)
    const rawValue = sign < 0 ? '' : pair.slice(sign + 1)
    const name = isPlain ? rawName : yield* unescape(rawName, true)
    const value = isPlain ? rawValue : yield* unescape(rawValue, true)
    if (!isPlain) yield
    if (typeof name === 'string' && typeof value === 'string') {
      if (!form.has(name)) form.set(name, value)
      continue
    }
    const badEscape = typeof name === 'string' ? (value as { badEscape: string }).badEscape : name.badEscape
    problem ??= `invalid URL escape ${quote(badEscape)}`
  }
  return problem
}

/** @param contentType empty if the header is missing @throws FormError if it is malformed */
export function isForm(contentType: string): boolean {
  if (contentType === 'application/x-www-form-urlencoded') return true
  if (contentType === '') return false
  const semicolon = contentType.indexOf(';')
  const mediaType = (semicolon < 0 ? contentType : contentType.slice(0, semicolon)).trim().toLowerCase()
  checkMediaType(mediaType)
  if (semicolon >= 0) checkParameters(contentType.slice(semicolon))
  return mediaType === 'application/x-www-form-urlencoded'
}

function checkMediaType(mediaType: string): void {
  const type = TOKEN.exec(mediaType)?.[0]
  if (type === undefined) throw new FormError('mime: no media type')
  if (type.length === mediaType.length) return
  if (mediaType[type.length] !== '/') throw new FormError('mime: expected slash after first token')
  const rest = mediaType.slice(type.length + 1)
  const subtype = TOKEN.exec(rest)?.[0]
  if (subtype === undefined) throw new FormError('mime: expected token after slash')
  if (subtype.length < rest.length) throw new FormError('mime: unexpected content after media subtype')
}

function checkParameters(text: string): void {
  const names = new Set<string>()
  for (let rest = text.trimEnd(); rest !== '' && rest.trimStart() !== ';';) {
    const [parameter, name = ''] = PARAMETER.exec(rest) ?? []
    if (parameter === undefined) throw new FormError('mime: invalid media parameter')
    if (names.has(name.toLowerCase())) throw new FormError('mime: duplicate parameter name')
    names.add(name.toLowerCase())
    rest = rest.slice(parameter.length)
  }
}
