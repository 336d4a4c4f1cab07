/**
 * Streams the objects of a JSON text of any size, with their line numbers. Commas count as white space, so that lines
 * can be added, moved and deleted freely. Several top-level values may follow each other.
 */
import { JsonNumber, joinBytes, quote } from '@etcd-ts/api'
import { FileDecoder, TextError, decodeText } from '@etcd-ts/platform/text'

/** A file cannot be imported. The message has the line and the cause, and is safe to print. */
export class FileError extends Error {
  override readonly name = 'FileError'

  constructor(line: number, cause: string, options?: ErrorOptions) {
    super(`line ${line}: ${cause}`, options)
  }
}

/** Stand for nested values, whose objects are reported separately. */
export const LIST = Symbol('list')
const OBJECT = Symbol('object')

type Value = string | JsonNumber | boolean | null | typeof LIST | typeof OBJECT

export interface JsonObject {
  /** Of its opening brace, from 1. */
  readonly line: number
  /** Where the top-level value around it starts. */
  readonly rootLine: number
  /** The lines of the fields that are not on `line`. */
  readonly fieldLines?: ReadonlyMap<string, number>
  /** The field that holds it or its list; undefined at the top level. */
  readonly parent: string | undefined
  readonly fields: ReadonlyMap<string, Value>
}

export function lineOf({ line, fieldLines }: JsonObject, field: string): number {
  return fieldLines?.get(field) ?? line
}

/** An object, or a list if it has no `fields`, whose end has not been read. */
interface Open {
  readonly line: number
  readonly rootLine: number
  fieldLines?: Map<string, number>
  readonly parent: string | undefined
  readonly fields: Map<string, Value> | undefined
  /** `#room` at its start. */
  readonly room: number
}

/** These bound the memory, whatever the file holds. */
const STRINGS_LENGTH_MAX = 32 * 1024 * 1024
const DEPTH_MAX = 8
const FIELDS_MAX = 16

const WORD = /[^\s,:"[\]{}]{1,40}|[^]/y
// oxlint-disable-next-line no-control-regex -- JSON forbids them in strings
const NOT_PLAIN = /[\\\0-\x1f]/

/** Yields the objects that end in each chunk, inner ones first. @throws FileError */
export async function* objectsOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<readonly JsonObject[]> {
  const parser = new Parser()
  let decoder: FileDecoder | undefined
  let head: Uint8Array = new Uint8Array()
  try {
    for await (let chunk of chunks) {
      if (decoder === undefined) {
        chunk = head = joinBytes([head, chunk])
        if (head.length < 2) continue
        decoder = new FileDecoder(head)
      }
      yield parser.read(decoder.decode(chunk, { isLast: false }), false)
    }
    yield parser.read(decoder?.decode(new Uint8Array(), { isLast: true }) ?? decodeText(head), true)
  } catch (error) {
    throw error instanceof TextError ? new FileError(error.line, error.detail, { cause: error }) : error
  }
}

class Parser {
  readonly #open: Open[] = []
  #closed: JsonObject[] = []
  #line = 1
  /** The lines of the latest field name, and of the latest name, value or bracket. An omission shows only later. */
  #nameLine = 1
  #tokenLine = 1
  /** Whether the latest token is a string that was taken for a value. */
  #isAfterText = false
  /** How many more characters the strings of all open objects may have. */
  #room = STRINGS_LENGTH_MAX
  /** The field whose value comes next. */
  #name: string | undefined
  #needsColon = false
  /** Starts with an incomplete token, which is scanned again only at `#retryLength`, to keep the time linear. */
  #rest = ''
  #retryLength = 0

  read(more: string, isLast: boolean): readonly JsonObject[] {
    const text = (this.#rest += more)
    if (text.length < this.#retryLength && !isLast) return []
    this.#closed = []
    let at = 0
    while (at < text.length) {
      const end = this.#token(text, at, isLast)
      if (end === undefined) break
      at = end
    }
    this.#rest = text.slice(at)
    this.#retryLength = Math.min(2 * this.#rest.length, this.#room)
    if (isLast && (this.#open.length > 0 || this.#rest !== ''))
      this.#fail(
        'the file ends early: it is truncated, or a closing quote or bracket is missing',
        this.#rest === '' ? this.#tokenLine : this.#line,
      )
    return this.#closed
  }

  /** @returns the offset after the token at `at`, or undefined if it may continue in the next chunk */
  #token(text: string, at: number, isLast: boolean): number | undefined {
    const first = text[at]!
    switch (first) {
      case ' ':
      case ',':
        break
      case '"':
        return this.#string(text, at)
      case '\r':
        if (at + 1 === text.length && !isLast) return undefined
        if (text[at + 1] !== '\n') this.#line++
        break
      case '\n':
        this.#line++
        break
      case ':':
        if (this.#isAfterText && this.#nameLine < this.#line)
          this.#fail('a field has no value', this.#nameLine)
        if (!this.#needsColon) this.#fail('unexpected ":"')
        this.#needsColon = false
        break
      case '{':
      case '[':
        this.#begin(first === '{')
        break
      case '}':
      case ']':
        this.#end(first)
        break
      default:
        if (!/\s/.test(first)) return this.#word(text, at, isLast)
    }
    return at + 1
  }

  #word(text: string, at: number, isLast: boolean): number | undefined {
    WORD.lastIndex = at
    const [word] = WORD.exec(text)!
    if (at + word.length === text.length && (!isLast || this.#open.length > 0)) return undefined
    if (/^-?\d+(\.\d+)?(e[+-]?\d+)?$/i.test(word)) this.#value(new JsonNumber(word))
    else if (/^(true|false|null)$/.test(word)) this.#value(JSON.parse(word) as boolean | null)
    else this.#fail(`unexpected ${quote(word)}: the file must be JSON, with text in straight double quotes`)
    return at + word.length
  }

  #string(text: string, at: number): number | undefined {
    const end = closingQuote(text, at)
    if ((end ?? text.length) - at > this.#room) this.#fail('an entry exceeds the limit of 32 MiB')
    if (end === undefined) return undefined
    this.#room -= end - at
    let value = text.slice(at + 1, end)
    if (NOT_PLAIN.test(value)) value = this.#unescape(value)
    const open = this.#open.at(-1)
    if (open?.fields === undefined || this.#name !== undefined) {
      this.#value(value)
    } else {
      if (open.fields.has(value)) this.#fail(`the field ${excerpt(value)} appears twice`)
      if (open.fields.size === FIELDS_MAX) this.#fail('too many fields: this is not an export of keys')
      if (this.#line !== open.line) (open.fieldLines ??= new Map()).set(value, this.#line)
      this.#name = value
      this.#nameLine = this.#tokenLine = this.#line
      this.#isAfterText = false
      this.#needsColon = true
    }
    return end + 1
  }

  #unescape(raw: string): string {
    if (/[\r\n]/.test(raw)) this.#fail('a closing quote is missing; write a line break as \\n')
    try {
      return JSON.parse(`"${raw.replaceAll('\t', '\\t')}"`) as string
    } catch {
      return this.#fail('invalid escape or control character; write a backslash as \\\\')
    }
  }

  #value(value: Value): void {
    const lineBefore = this.#tokenLine
    this.#tokenLine = this.#line
    this.#isAfterText = typeof value === 'string'
    const fields = this.#open.at(-1)?.fields
    if (fields === undefined) {
      if (typeof value !== 'symbol') this.#fail('expected an object, such as {"key": "a", "value": "b"}')
      return
    }
    if (this.#name === undefined)
      this.#fail('expected a field name in double quotes, or "}"', value === OBJECT ? lineBefore : this.#line)
    if (this.#needsColon) this.#fail(`expected ":" after ${excerpt(this.#name)}`, this.#nameLine)
    fields.set(this.#name, value)
    this.#name = undefined
  }

  #begin(isObject: boolean): void {
    const parent = this.#name ?? this.#open.at(-1)?.parent
    this.#value(isObject ? OBJECT : LIST)
    if (this.#open.length === DEPTH_MAX) this.#fail('nested too deeply: this is not an export of keys')
    this.#open.push({
      line: this.#line,
      rootLine: this.#open[0]?.line ?? this.#line,
      parent,
      fields: isObject ? new Map() : undefined,
      room: this.#room,
    })
  }

  #end(bracket: string): void {
    const open = this.#open.pop()
    if (this.#name !== undefined) this.#fail(`the field ${excerpt(this.#name)} has no value`, this.#nameLine)
    if (open?.fields && open.parent !== undefined && bracket === ']')
      this.#fail('unexpected "]": a "}" is missing', this.#tokenLine)
    if (open === undefined || bracket !== (open.fields ? '}' : ']')) this.#fail(`unexpected "${bracket}"`)
    this.#room = open.room
    this.#tokenLine = this.#line
    this.#isAfterText = false
    if (open.fields) this.#closed.push(open as JsonObject)
  }

  #fail(cause: string, line = this.#line): never {
    throw new FileError(line, cause)
  }
}

function closingQuote(text: string, start: number): number | undefined {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let backslashes = 0
    while (text[at - 1 - backslashes] === '\\') backslashes++
    if (backslashes % 2 === 0) return at
  }
  return undefined
}

/** Quotes the start of a text from the file, for an error message. */
export function excerpt(text: string | Uint8Array): string {
  return quote(text.slice(0, 100)) + (text.length > 100 ? '...' : '')
}
