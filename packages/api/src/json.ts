/**
 * Reads and writes JSON like etcd's HTTP gateway, with the same error messages. message-json.ts converts between JSON
 * values and protobuf messages.
 *
 * Numbers keep their literal text, because `JSON.parse` would round 64-bit integers.
 */
import { type Task, runToCompletion } from '@etcd-ts/platform/task'

export class JsonNumber {
  readonly text: string

  constructor(text: string) {
    this.text = text
  }
}

export type JsonValue =
  | null
  | boolean
  | number
  | string
  | JsonNumber
  | readonly JsonValue[]
  | { readonly [name: string]: JsonValue }

/** The text is not JSON, or the value does not describe the message. */
export class JsonError extends Error {
  override readonly name = 'JsonError'
}

// oxlint-disable-next-line no-control-regex -- control characters are what it is about
const NOT_PLAIN = /[\\\u0000-\u001f]/

/** The limit of Go's parser. */
const DEPTH_MAX = 10_000
const CHARACTERS_PER_STEP = 2048
const NOT_DIGIT = /\D/g
const HEX_DIGIT = /^[0-9a-fA-F]$/

/** An array or object whose end has not been read yet. */
interface Container {
  readonly value: JsonValue[] | Record<string, JsonValue>
  /** In an object, the name of the member that is being read. */
  name: string
}

/** The letters that may follow a backslash, other than `u`. */
const ESCAPE_LETTERS = 'bfnrt\\/"'

/** An object without a prototype takes about 200 bytes, for two of text. */
const EMPTY_OBJECT: JsonValue = Object.freeze(Object.create(null) as Record<string, JsonValue>)

/**
 * Reads a sequence of JSON values, optionally separated by white space.
 *
 * Objects have no prototype, and numbers are `JsonNumber`. For duplicate names, the last value wins.
 */
export class JsonReader {
  readonly #text: string
  readonly #endsEarly: string
  #at = 0

  constructor(text: string, endsEarly = 'unexpected EOF') {
    this.#text = text
    this.#endsEarly = endsEarly
  }

  /**
   * @returns the next value, or undefined when nothing but white space is left
   * @throws JsonError when it is not JSON, or ends early ("unexpected EOF")
   */
  next(): JsonValue | undefined {
    return runToCompletion(this.nextInSteps())
  }

  /** Like `next`. @param valuesMax limits the values that it consists of, each of which takes far more memory than its text */
  *nextInSteps(valuesMax = Infinity): Task<JsonValue | undefined> {
    this.#skipSpace()
    if (this.#at === this.#text.length) return undefined
    const open: Container[] = []
    for (let values = 1, stepAt = this.#at; ; values++) {
      if (this.#at - stepAt > CHARACTERS_PER_STEP) {
        stepAt = this.#at
        yield
      }
      const parent = open.at(-1)
      if (parent !== undefined && !Array.isArray(parent.value)) {
        if (this.#text[this.#at] !== '"') throw this.#invalid('looking for beginning of object key string')
        parent.name = this.#plainString() ?? (yield* this.#escapedString())
        if (!this.#skip(':')) throw this.#invalid('after object key')
      }
      if (open.length > DEPTH_MAX) throw new JsonError('exceeded max depth')
      if (values > valuesMax) throw new JsonError('too many values in one JSON request')
      let value =
        this.#text[this.#at] === '"'
          ? (this.#plainString() ?? (yield* this.#escapedString()))
          : this.#begin(open)
      while (value !== undefined) {
        if (open.length === 0) return value
        value = this.#add(open, value)
      }
    }
  }

  /** @throws JsonError when anything but white space is left */
  end(): void {
    this.#skipSpace()
    if (this.#at < this.#text.length) throw this.#invalid('after top-level value')
  }

  #skipSpace(): void {
    const text = this.#text
    for (;;) {
      const unit = text.charCodeAt(this.#at)
      if (unit !== 0x20 && unit !== 0x0a && unit !== 0x0d && unit !== 0x09) return
      this.#at++
    }
  }

  /** Returns the error for an unexpected character at the current position, or for the end of the input. */
  #invalid(where: string): JsonError {
    const point = this.#text.codePointAt(this.#at)
    return new JsonError(point === undefined ? this.#endsEarly : `invalid character ${quote(point)} ${where}`)
  }

  /** Skips white space, and `sign` with the white space after it. @returns whether `sign` was there */
  #skip(sign: string): boolean {
    this.#skipSpace()
    if (this.#text[this.#at] !== sign) return false
    this.#at++
    this.#skipSpace()
    return true
  }

  /** Reads a value other than a string. @returns undefined if it has only opened a container */
  #begin(open: Container[]): JsonValue | undefined {
    switch (this.#text[this.#at]) {
      case '{':
        this.#at++
        if (this.#skip('}')) return EMPTY_OBJECT
        open.push({ value: Object.create(null), name: '' })
        return undefined
      case '[':
        this.#at++
        if (this.#skip(']')) return []
        open.push({ value: [], name: '' })
        return undefined
      case 't':
        return this.#literal('true', true)
      case 'f':
        return this.#literal('false', false)
      case 'n':
        return this.#literal('null', null)
      default:
        return this.#number()
    }
  }

  /** Adds an item to the innermost container. @returns that container if it ends here */
  #add(open: Container[], item: JsonValue): JsonValue | undefined {
    const { value, name } = open.at(-1)!
    const isArray = Array.isArray(value)
    if (isArray) value.push(item)
    else value[name] = item
    if (this.#skip(',')) return undefined
    if (!this.#skip(isArray ? ']' : '}'))
      throw this.#invalid(isArray ? 'after array element' : 'after object key:value pair')
    open.pop()
    return value
  }

  #literal<Value extends JsonValue>(word: string, value: Value): Value {
    for (let i = 0; i < word.length; i++, this.#at++) {
      if (this.#text[this.#at] !== word[i]) {
        throw this.#invalid(`in literal ${word} (expecting '${word[i]}')`)
      }
    }
    return value
  }

  #number(): JsonNumber {
    const start = this.#at
    if (this.#text[this.#at] === '-') this.#at++
    if (this.#text[this.#at] === '0') this.#at++
    else this.#digits(this.#at === start ? 'looking for beginning of value' : 'in numeric literal')
    if (this.#text[this.#at] === '.') {
      this.#at++
      this.#digits('after decimal point in numeric literal')
    }
    if (this.#text[this.#at] === 'e' || this.#text[this.#at] === 'E') {
      this.#at++
      if (this.#text[this.#at] === '+' || this.#text[this.#at] === '-') this.#at++
      this.#digits('in exponent of numeric literal')
    }
    return new JsonNumber(this.#text.slice(start, this.#at))
  }

  #digits(where: string): void {
    const start = this.#at
    NOT_DIGIT.lastIndex = start
    this.#at = NOT_DIGIT.test(this.#text) ? NOT_DIGIT.lastIndex - 1 : this.#text.length
    if (this.#at === start) throw this.#invalid(where)
  }

  /** Most strings have no escapes, and native search is much faster on long ones. @returns undefined for any other */
  #plainString(): string | undefined {
    const quote = this.#text.indexOf('"', this.#at + 1)
    if (quote < 0) return undefined
    const plain = this.#text.slice(this.#at + 1, quote)
    if (NOT_PLAIN.test(plain)) return undefined
    this.#at = quote + 1
    return plain
  }

  *#escapedString(): Task<string> {
    const text = this.#text
    const start = ++this.#at
    for (let count = 1; ; count++) {
      if (count % CHARACTERS_PER_STEP === 0) yield
      const unit = text.charCodeAt(this.#at)
      if (unit === 0x22) break
      if (!(unit >= 0x20)) throw this.#invalid('in string literal')
      this.#at++
      if (unit === 0x5c) this.#escape()
    }
    this.#at++
    return JSON.parse(text.slice(start - 1, this.#at)) as string
  }

  /** Checks the escape sequence behind a backslash. */
  #escape(): void {
    const letter = this.#text[this.#at]
    if (letter === 'u') {
      this.#at++
      for (let i = 0; i < 4; i++, this.#at++) {
        if (!HEX_DIGIT.test(this.#text[this.#at] ?? '')) {
          throw this.#invalid(String.raw`in \u hexadecimal character escape`)
        }
      }
    } else if (letter !== undefined && ESCAPE_LETTERS.includes(letter)) {
      this.#at++
    } else {
      throw this.#invalid('in string escape code')
    }
  }
}

/** Quotes the first UTF-8 byte of a character, as etcd does in syntax errors. */
function quote(point: number): string {
  let byte = point
  if (point >= 0x1_0000) byte = 0xf0 | (point >> 18)
  else if (point >= 0x800) byte = 0xe0 | (point >> 12)
  else if (point >= 0x80) byte = 0xc0 | (point >> 6)
  if (byte === 0x27) return String.raw`'\''`
  if (byte === 0x5c) return String.raw`'\\'`
  const letter = { 7: 'a', 8: 'b', 9: 't', 10: 'n', 11: 'v', 12: 'f', 13: 'r' }[byte]
  if (letter !== undefined) return `'\\${letter}'`
  if (byte < 0x20 || byte === 0x7f) return `'\\x${byte.toString(16).padStart(2, '0')}'`
  return `'${String.fromCharCode(byte)}'`
}

/** Parses a text that is one JSON value. @throws JsonError */
export function parseJson(text: string): JsonValue {
  const endsEarly = 'unexpected end of JSON input'
  // The appended space terminates a number. As in Go, it is the character reported when a literal or escape is
  // truncated.
  const reader = new JsonReader(`${text} `, endsEarly)
  const value = reader.next()
  if (value === undefined) throw new JsonError(endsEarly)
  reader.end()
  return value
}

// oxlint-disable-next-line no-control-regex -- control characters are what it is about
const NEEDS_ESCAPE = /[\u0000-\u001f"\\<>&\u2028\u2029\ud800-\udfff]/

/** Where Go's encoder differs from `JSON.stringify`: two short escapes, lone surrogates, and HTML-unsafe characters. */
const OTHERWISE = /\\(?:[\\bf]|ud[89a-f]..)|[<>&\u2028\u2029]/g

/**
 * Escaping lone surrogates is slow. In longer texts they are written as a literal U+FFFD, which parses to the same
 * value.
 */
const HALVES_LENGTH_MAX = 64 * 1024

/** The value as etcd writes it: compact, and safe inside of HTML. */
export function formatJson(value: JsonValue): string {
  if (typeof value === 'string') {
    if (!NEEDS_ESCAPE.test(value)) return `"${value}"`
    if (value.length > HALVES_LENGTH_MAX) value = value.toWellFormed()
  }
  return JSON.stringify(value).replace(OTHERWISE, (found) => {
    if (found === '\\\\') return found
    if (found === '\\b') return '\\u0008'
    if (found === '\\f') return '\\u000c'
    if (found.length > 1) return '\\ufffd'
    return `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`
  })
}
