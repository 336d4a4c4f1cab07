import { bytesOf, etcdserverpb, parseInteger, quote, unquotePrefix } from '@etcd-ts/api'
import { ExitCode, ExitError } from '../process/exit.ts'

const { CompareResult, CompareTarget } = etcdserverpb

const OPERATORS: Readonly<Record<string, etcdserverpb.CompareResult>> = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '>': CompareResult.GREATER,
  '<': CompareResult.LESS,
}

/** A comparison: `TARGET("KEY") OPERATOR "VALUE"`. @throws ExitError */
export function parseCompare(line: string): etcdserverpb.CompareInit {
  const paren = line.indexOf('(')
  if (paren < 0) throw invalid(`malformed comparison: ${line}`)
  const target = line.slice(0, paren)
  const { key, operator, value, complete } = scan(line.slice(paren + 1))
  if (!complete) {
    const got = `${target}(${quote(key)}) ${operator} ${quote(value)}`
    throw invalid(`malformed comparison: ${line}; got ${got}`)
  }
  const union = targetOf(target, value, line)
  const result = OPERATORS[operator]
  if (result === undefined) throw new ExitError(ExitCode.BadConnection, `unknown result op: ${operator}`)
  return { result, key: bytesOf(key), ...union }
}

function targetOf(
  target: string,
  value: string,
  line: string,
): Pick<etcdserverpb.CompareInit, 'target' | 'targetUnion'> {
  const number = (base: 10 | 16 = 10): bigint => {
    try {
      return parseInteger(value, { base, signed: true })
    } catch {
      throw invalid(`invalid txn compare request: ${line}`)
    }
  }
  switch (target) {
    case 'ver':
    case 'version':
      return { target: CompareTarget.VERSION, targetUnion: { case: 'version', value: number() } }
    case 'c':
    case 'create':
      return { target: CompareTarget.CREATE, targetUnion: { case: 'createRevision', value: number() } }
    case 'm':
    case 'mod':
      return { target: CompareTarget.MOD, targetUnion: { case: 'modRevision', value: number() } }
    case 'val':
    case 'value':
      return { target: CompareTarget.VALUE, targetUnion: { case: 'value', value: bytesOf(value) } }
    case 'lease':
      return { target: CompareTarget.LEASE, targetUnion: { case: 'lease', value: number(16) } }
    default:
      throw invalid(`malformed comparison: ${line} (unknown target ${target})`)
  }
}

function invalid(text: string): ExitError {
  return new ExitError(ExitCode.InvalidInput, text)
}

interface Scanned {
  readonly key: string
  readonly operator: string
  readonly value: string
  /** Whether all three are present. Only a `#` comment may follow them. */
  readonly complete: boolean
}

/**
 * Parses as much of `"KEY") OPERATOR "VALUE"` as possible. Whitespace is required around OPERATOR, optional before
 * the key, and not allowed before `)`.
 */
function scan(text: string): Scanned {
  const quotedKey = readQuoted(text)
  if (!quotedKey) return { key: '', operator: '', value: '', complete: false }
  const key = quotedKey.value
  const afterKey = quotedKey.rest
  if (!afterKey.startsWith(')')) return { key, operator: '', value: '', complete: false }
  const [, operator = '', afterOperator = ''] = /^[ \t]+([^ \t]+)(.*)$/s.exec(afterKey.slice(1)) ?? []
  const quotedValue = operator === '' ? undefined : readQuoted(afterOperator)
  const complete = quotedValue !== undefined && /^\s*(#|$)/.test(quotedValue.rest)
  return { key, operator, value: quotedValue?.value ?? '', complete }
}

function readQuoted(text: string): { readonly value: string; readonly rest: string } | undefined {
  const start = text.replace(/^[ \t]+/, '')
  const quoted = unquotePrefix(start)
  return quoted && { value: quoted.value, rest: start.slice(quoted.end) }
}

const WORD = /"(?:[^"\\]|\\.)*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*|['"]/g

/** Cuts `line` at the first unquoted word that starts with `#` and follows a complete command. @throws ExitError */
export function withoutComment(line: string, isComplete: (words: readonly string[]) => boolean): string {
  const start = line
    .matchAll(WORD)
    .find(
      ({ 0: word, index }) =>
        word.startsWith('#') &&
        /\s/.test(line[index - 1] ?? '') &&
        isComplete(splitWords(line.slice(0, index))),
    )
  return line.slice(0, start?.index)
}

/** Double-quoted words may contain Go escapes; single-quoted words are literal. @throws ExitError */
export function splitWords(line: string): string[] {
  return Array.from(line.matchAll(WORD), ({ 0: word, index }) => {
    // etcd ignores an unclosed quote, so that `del '/my key` deletes the range from `/my` to `key`. Reject it
    // instead.
    if (word === "'" || word === '"') throw invalid(`missing closing quote (${word}) in: ${line}`)
    // Likewise, `del "/a"/b` would delete the range from `/a` to `/b`.
    if (/[^\t\n\f\r ]/.test(line[index - 1] ?? ' '))
      throw invalid(`missing space after a closing quote in: ${line}`)
    if (word.startsWith("'")) return word.slice(1, -1)
    if (!word.startsWith('"')) return word
    const quoted = unquotePrefix(word)
    if (!quoted) throw invalid('invalid syntax')
    return quoted.value
  })
}
