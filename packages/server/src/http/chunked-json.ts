import { type AnyCodec, type JsonValue, formatJson } from '@etcd-ts/api'

const LENGTH_DELIMITED = 2

/**
 * The JSON of a message that comes in pieces. They are cut between any two fields, also those of inner messages.
 */
export class ChunkedJson {
  /** The messages that go on in the next piece, from the outermost to the innermost. */
  readonly #open: OpenMessage[]
  /** Bytes of the pieces so far. */
  #bytes = 0

  constructor(codec: AnyCodec) {
    this.#open = [new OpenMessage(codec, Infinity)]
  }

  /** @returns the text of the next piece */
  add(chunk: Uint8Array): string {
    let text = ''
    for (let at = 0; at < chunk.length;) {
      const message = this.#open.at(-1)!
      const { codec } = message
      const fields = wholeFields(chunk, at, Math.min(chunk.length, message.end - this.#bytes))
      if (fields.end > at)
        text += message.add(codec.toJson(codec.decode(chunk, at, fields.end)) as Record<string, JsonValue>)
      at = fields.end
      const { inner } = fields
      if (inner !== undefined) {
        const field = codec.fields.find(({ number }) => number === inner.number)!
        text += message.begin(field.name, field.label === 'repeated')
        this.#open.push(new OpenMessage(field.codec!(), this.#bytes + inner.end))
        at = inner.at
      }
      while (this.#open.at(-1)!.end === this.#bytes + at) text += this.#open.pop()!.finish()
    }
    this.#bytes += chunk.length
    return text
  }

  /** @returns the end of the text */
  end(): string {
    return this.#open[0]!.finish()
  }
}

interface Fields {
  /** The place behind the last field that is whole. */
  readonly end: number
  /** The message behind it, if that is longer than the piece: the number of its field, and where it begins and ends. */
  readonly inner: { readonly number: number; readonly at: number; readonly end: number } | undefined
}

/** Finds the fields of a message that lie in `bytes[at, end)` as a whole. */
function wholeFields(bytes: Uint8Array, at: number, end: number): Fields {
  let next = at
  const readVarint = (): number => {
    let value = 0
    for (let factor = 1; ; factor *= 0x80) {
      const byte = bytes[next++]!
      value += (byte & 0x7f) * factor
      if (byte < 0x80) return value
    }
  }
  while (next < end) {
    const begin = next
    const tag = readVarint()
    const value = readVarint()
    if ((tag & 7) !== LENGTH_DELIMITED) continue
    if (next + value > bytes.length)
      return { end: begin, inner: { number: tag >>> 3, at: next, end: next + value } }
    next += value
  }
  return { end: next, inner: undefined }
}

/** A message of which a part has been written as JSON. */
class OpenMessage {
  readonly codec: AnyCodec
  /** Its end, in bytes from the beginning of the first piece. */
  readonly end: number
  /** The list that the text is in. */
  #list: string | undefined
  #isBegun = false

  constructor(codec: AnyCodec, end: number) {
    this.codec = codec
    this.end = end
  }

  add(fields: Readonly<Record<string, JsonValue>>): string {
    let text = ''
    for (const [name, value] of Object.entries(fields)) {
      const isList = Array.isArray(value)
      text += this.begin(name, isList) + (isList ? formatJson(value).slice(1, -1) : formatJson(value))
    }
    return text
  }

  /** @returns what comes before a value, or before the next ones of a list */
  begin(name: string, isList: boolean): string {
    if (isList && name === this.#list) return ','
    const text = `${this.#closeList()}${this.#isBegun ? ',' : '{'}${formatJson(name)}:${isList ? '[' : ''}`
    this.#isBegun = true
    if (isList) this.#list = name
    return text
  }

  #closeList(): string {
    const text = this.#list === undefined ? '' : ']'
    this.#list = undefined
    return text
  }

  finish(): string {
    return `${this.#closeList()}${this.#isBegun ? '' : '{'}}`
  }
}
