import { bytesOf, quote, textOf } from '@etcd-ts/api'
import type { PrefixRule } from '@etcd-ts/mvcc'
import { ConfigError } from './diagnostics.ts'

const PER_DIRECTORY = '*/'
/** As in `512MiB`, `512Mi`, `1.5GB` or `1000`. */
const SIZE = /^(\d+(?:\.\d+)?) ?(?:([KMGT])(i)?)?B?$/i
/** What a slip leaves in a prefix. */
const SLIPS = [
  // A list marker, or the name of the flag.
  /^[-+]/,
  // Spaces, brackets, quotes, other separators, full-width punctuation, invisible characters, an unexpanded variable.
  /[^\p{L}\p{M}\p{N}/_.:@+~=-]/u,
  // Part of another rule, or an assignment. A directory such as `env=prod` is usual.
  /=\/|[/:]=|=[\d.]+[KMGT]|=$|\/:(\/|$)/i,
  // An ellipsis or a regular expression for "everything below", or an empty variable.
  /\/(\.+\+?|\/)$/,
]

/**
 * Parses the items of `--quota-prefix-bytes`, each of the form `PREFIX=SIZE`.
 *
 * @throws ConfigError that names the wrong rule
 */
export function parsePrefixRules(items: readonly string[]): PrefixRule[] {
  const patterns = new Set<string>()
  // Lists are written with a space after each comma, or as a block of lines, and templates leave empty items.
  const texts = items
    .flatMap((item) => item.split('\n').map((line) => line.trim()))
    .filter((text) => text !== '')
  return texts.map((text) => {
    const wrong = (problem: string): ConfigError =>
      new ConfigError(`invalid rule ${quote(text)} in --quota-prefix-bytes: ${problem}`)
    const at = text.lastIndexOf('=')
    if (at <= 0) throw wrong('expected PREFIX=SIZE, such as /app/=512MiB')
    const pattern = text.slice(0, at).trimEnd()
    if (/=\s*\d[\w.]*[\s;]/.test(pattern)) throw wrong('separate the rules with commas')
    const isPerDirectory = pattern === PER_DIRECTORY || pattern.endsWith(`/${PER_DIRECTORY}`)
    const prefix = isPerDirectory ? pattern.slice(0, -PER_DIRECTORY.length) : pattern
    if (prefix.includes('*')) throw wrong('a star must be the whole last directory, as in /app/*/')
    // An environment file or a unit may pass them on, and the rule would silently match nothing.
    if (/^["']/.test(prefix)) throw wrong('remove the quotes')
    const limitBytes = parseSize(text.slice(at + 1).trimStart())
    if (!(limitBytes >= 1 && limitBytes <= Number.MAX_SAFE_INTEGER))
      throw wrong('the size must be a positive number of bytes, or have a unit, as in 512MiB')
    if (patterns.has(pattern)) throw wrong('an earlier rule has the same prefix')
    patterns.add(pattern)
    return { prefix: bytesOf(prefix), isPerDirectory, limitBytes }
  })
}

/** Any bytes can be a prefix, so this is a reason for a warning, but not for an error. */
export function looksMistyped({ prefix }: PrefixRule): boolean {
  return SLIPS.some((slip) => slip.test(textOf(prefix)))
}

/** @returns NaN if the text is no size */
function parseSize(text: string): number {
  const [, number, unit, isBinary] = SIZE.exec(text) ?? []
  const power = unit === undefined ? 0 : 'KMGT'.indexOf(unit.toUpperCase()) + 1
  return Math.floor(Number(number) * (isBinary ? 1024 : 1000) ** power)
}
