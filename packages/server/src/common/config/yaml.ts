/**
 * Parses YAML for the configuration file. Every scalar stays a string, because its flag determines the type, and
 * every key records its line. Errors say what to change on which line, since most operators rarely edit this file.
 */
import {
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  parseAllDocuments,
  parseDocument,
  visit,
  type CST,
  type Document,
  type YAMLParseError,
} from 'yaml'

/** `null` is a key without a value. */
export type YamlValue = null | string | readonly YamlValue[] | YamlMap

/** Pairs are in file order, and may contain duplicate keys. */
export interface YamlMap {
  readonly pairs: readonly YamlPair[]
}

export interface YamlPair {
  readonly key: string
  /** 1-based. */
  readonly line: number
  readonly value: YamlValue
}

export class YamlError extends Error {
  override readonly name = 'YamlFault'
  readonly line: number

  constructor(line: number, message: string) {
    super(message)
    this.line = line
  }
}

export function isYamlMap(value: YamlValue): value is YamlMap {
  return typeof value === 'object' && value !== null && 'pairs' in value
}

/** Indents the later lines of each `[ … ]` and `{ … }` whose indentation YAML rejects, and etcd does not. No line moves. */
export function withIndentedFlows(text: string): string {
  const start = firstFlowOf(text, ({ end }) => end.length === 0)?.offset
  if (start === undefined) return text
  // At the top level, any indentation is valid.
  const closer = firstFlowOf(text.slice(start), () => true)?.end[0]
  if (closer === undefined) return text
  const flow = text.slice(start, start + closer.offset)
  const indent = ' '.repeat(start - text.lastIndexOf('\n', start))
  const indented = flow.replaceAll(new RegExp(`\n(?!${indent})`, 'g'), `\n${indent}`)
  return indented === flow
    ? text
    : withIndentedFlows(text.slice(0, start) + indented + text.slice(start + flow.length))
}

function firstFlowOf(
  text: string,
  matches: (flow: CST.FlowCollection) => boolean,
): CST.FlowCollection | undefined {
  let found: CST.FlowCollection | undefined
  visit(parseDocument(text, { keepSourceTokens: true, uniqueKeys: false, logLevel: 'silent' }), {
    Collection(_, { srcToken }) {
      if (srcToken?.type === 'flow-collection' && matches(srcToken)) found ??= srcToken
    },
  })
  return found
}

/** Parses the first document of `text`, whose line endings must be LF. Null if it is empty. @throws YamlError */
export function readYamlMap(text: string): YamlMap | null {
  const lines = new LineCounter()
  const document = parseDocument(text, {
    schema: 'failsafe',
    uniqueKeys: false,
    prettyErrors: false,
    logLevel: 'silent',
    lineCounter: lines,
  })
  const lineOf = (offset: number): number => lines.linePos(offset).line
  const [error] = document.errors
  if (error !== undefined) {
    const { offset, reason } = explain(error, document, text)
    throw new YamlError(lineOf(offset), reason)
  }
  const root = convert(document.contents, document, lineOf, new Map())
  if (root === null || isYamlMap(root)) return root
  throw new YamlError(lineOf(document.contents?.range[0] ?? 0), NO_COLON)
}

/** The documents after the first that are not empty, each with its first line. @throws YamlError */
export function laterDocuments(text: string): { readonly line: number; readonly value: YamlValue }[] {
  const lines = new LineCounter()
  const lineOf = (offset: number): number => lines.linePos(offset).line
  const [, ...others] = parseAllDocuments(text, {
    schema: 'failsafe',
    logLevel: 'silent',
    lineCounter: lines,
  })
  return others
    .filter(({ contents }) => contents !== null && contents.range[0] < contents.range[1])
    .map((document) => ({
      line: lineOf(document.range[0]),
      value: convert(document.contents, document, lineOf, new Map()),
    }))
}

const NULL_WORDS = new Set(['', '~', 'null', 'Null', 'NULL'])
const NO_COLON = 'a key needs a colon and a space after it, as in "name: m1"'
const NEEDS_QUOTES = 'needs quotes around it'

/** @param known the collections visited so far, for aliases; undefined marks one in progress, which detects cycles */
function convert(
  node: unknown,
  document: Document.Parsed,
  lineOf: (offset: number) => number,
  known: Map<unknown, YamlValue | undefined>,
): YamlValue {
  if (isScalar(node)) {
    const text = typeof node.value === 'string' ? node.value : '' // the schema makes a text of everything
    return node.type === 'PLAIN' && NULL_WORDS.has(text) ? null : text
  }
  if (isAlias(node)) {
    const target = node.resolve(document)
    const value = isScalar(target) ? convert(target, document, lineOf, known) : known.get(target)
    if (value !== undefined) return value
    const reason =
      target === undefined ? `a value that begins with * ${NEEDS_QUOTES}` : 'a value contains itself'
    throw new YamlError(lineOf(node.range?.[0] ?? 0), reason)
  }
  known.set(node, undefined)
  let value: YamlValue = null
  if (isSeq(node)) value = node.items.map((item) => convert(item, document, lineOf, known))
  if (isMap(node)) {
    const pairs = node.items.map(({ key, value: inner }): YamlPair => {
      const start = isScalar(key) ? key.range?.[0] : undefined
      return {
        key: String(isScalar(key) ? key.value : key),
        line: lineOf(start ?? node.range?.[0] ?? 0),
        value: convert(inner, document, lineOf, known),
      }
    })
    value = { pairs: withMerged(pairs) }
  }
  known.set(node, value)
  return value
}

/**
 * Expands the merge keys `<<: *a` and `<<: [*a, *b]`. The map's own keys take precedence, and then the earlier map of a list.
 * Two merge keys may yield the same key twice, and as in etcd the last one counts.
 */
function withMerged(pairs: readonly YamlPair[]): readonly YamlPair[] {
  const own = pairs.map((pair) => pair.key)
  return pairs.flatMap((pair) => {
    const maps = [pair.value].flat()
    if (pair.key !== '<<' || !maps.every(isYamlMap)) return [pair]
    const taken = new Set(own)
    return maps.flatMap((map) => {
      const merged = map.pairs.filter(({ key }) => !taken.has(key))
      for (const { key } of merged) taken.add(key)
      return merged
    })
  })
}

/** The parser's own message says what it expected, not what to change, so this adds a position and advice. */
function explain(
  { code, message, pos }: YAMLParseError,
  document: Document.Parsed,
  text: string,
): { readonly offset: number; readonly reason: string } {
  const [offset, end] = pos
  const first = text[offset] ?? ''
  const line = text.slice(text.lastIndexOf('\n', offset - 1) + 1).split('\n', 1)[0] ?? ''
  // Text pasted from web pages and word processors often contains non-ASCII spaces.
  if (/[\u00a0\u2000-\u200b\u202f\u3000]/.test(line))
    return { offset, reason: 'this line contains a special space character: type the space again' }
  if (line.startsWith('```')) return { offset, reason: 'this line belongs to Markdown: delete it' }
  switch (code) {
    case 'TAB_AS_INDENT':
      return { offset, reason: 'a line may not begin with a tab: indent it with spaces' }
    case 'MULTILINE_IMPLICIT_KEY':
      return { offset, reason: NO_COLON }
    case 'BLOCK_AS_IMPLICIT_KEY':
      // If the value spans lines, the parser has taken the next line's key for a part of it.
      return document.errors.some((error) => error.code === 'MULTILINE_IMPLICIT_KEY')
        ? { offset: document.errors[1]?.pos[1] ?? end, reason: 'this line is indented too far' }
        : { offset, reason: `a value that contains ": " ${NEEDS_QUOTES}` }
    case 'BAD_SCALAR_START':
      return { offset, reason: `a value that begins with ${first} ${NEEDS_QUOTES}` }
    case 'BAD_ALIAS':
      return { offset, reason: `a value that begins with * ${NEEDS_QUOTES}` }
    case 'BAD_DQ_ESCAPE':
      return { offset, reason: 'a backslash between double quotes begins an escape: use single quotes' }
    case 'MISSING_CHAR':
      return message.includes('quote')
        ? { offset: lastQuoted(document) ?? offset, reason: 'the quote that begins here is never closed' }
        : { offset, reason: NO_COLON }
    case 'BAD_INDENT': {
      const bracket = /Flow (?:sequence|map)/.test(message)
        ? text.slice(0, offset).search(/[[{][^\]}]*$/)
        : -1
      return bracket < 0
        ? { offset, reason: 'this line is not indented like the ones before it' }
        : { offset: bracket, reason: `the ${text[bracket]} that begins here is never closed` }
    }
    default:
      // After a colon, the message quotes the file, which can hold a password.
      return { offset, reason: message.replace(/: .*/s, '') }
  }
}

/**
 * The offset of the last quoted scalar. An unterminated quote runs to the end of the text, so it is always the last.
 */
function lastQuoted(document: Document.Parsed): number | undefined {
  let offset: number | undefined
  visit(document, {
    Scalar(_, node) {
      if (node.type?.startsWith('QUOTE') === true) offset = node.range?.[0]
    },
  })
  return offset
}
