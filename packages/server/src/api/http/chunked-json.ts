import { type AnyCodec, type JsonValue, formatJson } from '@etcd-ts/api'

const LENGTH_DELIMITED = 2
/** What is converted at once. It is a multiple of 3, so that pieces of base64 can be joined. */
export const PIECE_BYTES = 33 * 1024

/**
 * Converts a protobuf message to JSON incrementally. Chunks may be split at any field boundary, including those of
 * nested messages, but not within a scalar field.
 */
export class ChunkedJson {
  /** The messages that continue in the next chunk, outermost first. */
  readonly #open: OpenMessage[]
  #bytes = 0

  constructor(codec: AnyCodec) {
    this.#open = [new OpenMessage(codec, Infinity)]
  }

  /** Yields the text in pieces of bounded size, so that a slow client has no copy of a large value waiting for it. */
  *add(chunk: Uint8Array): Generator<string, void> {
    let text = ''
    for (let at = 0; at < chunk.length;) {
      if (text.length >= PIECE_BYTES) {
        yield text
        text = ''
      }
      const message = this.#open.at(-1)!
      const { codec } = message
      const { end, inner } = wholeFields(
        chunk,
        at,
        Math.min(chunk.length, at + PIECE_BYTES, message.end - this.#bytes),
      )
      if (end > at) text += message.add(chunk, at, end)
      at = end
      if (inner !== undefined) {
        const field = codec.fields.find(({ number }) => number === inner.number)!
        if (field.kind === 'message') {
          text += message.begin(field.name, field.label === 'repeated')
          this.#open.push(new OpenMessage(field.codec!(), this.#bytes + inner.end))
        } else if (field.kind === 'bytes') {
          text += `${message.begin(field.name, field.label === 'repeated')}"`
          const value = Buffer.from(chunk.buffer, chunk.byteOffset + inner.at, inner.end - inner.at)
          for (let from = 0; from < value.length; from += PIECE_BYTES) {
            yield text + value.toString('base64', from, from + PIECE_BYTES)
            text = ''
          }
          text = '"'
        } else text += message.add(chunk, at, inner.end)
        at = field.kind === 'message' ? inner.at : inner.end
      }
      while (this.#open.at(-1)!.end === this.#bytes + at) text += this.#open.pop()!.finish()
    }
    this.#bytes += chunk.length
    yield text
  }

  /** @returns the text that closes the message */
  end(): string {
    return this.#open[0]!.finish()
  }
}

interface Fields {
  /** Offset after the last complete field. */
  readonly end: number
  /** The field that follows, if it is large or extends past the chunk: its number, and the offsets of its content. */
  readonly inner: { readonly number: number; readonly at: number; readonly end: number } | undefined
}

/** Scans the small, complete fields that start in `bytes[at, end)`. */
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
    if (value > PIECE_BYTES || next + value > bytes.length)
      return { end: begin, inner: { number: tag >>> 3, at: next, end: next + value } }
    next += value
  }
  return { end: next, inner: undefined }
}

/** A message whose JSON has been partly written. */
class OpenMessage {
  readonly codec: AnyCodec
  /** End offset, counted from the start of the first chunk. */
  readonly end: number
  /** Name of the repeated field whose array is still open. */
  #list: string | undefined
  #isBegun = false

  constructor(codec: AnyCodec, end: number) {
    this.codec = codec
    this.end = end
  }

  /** Converts the complete fields in `bytes[at, end)`. */
  add(bytes: Uint8Array, at: number, end: number): string {
    const fields = this.codec.toJson(this.codec.decode(bytes, at, end)) as Record<string, JsonValue>
    let text = ''
    for (const [name, value] of Object.entries(fields)) {
      const isList = Array.isArray(value)
      text += this.begin(name, isList) + (isList ? formatJson(value).slice(1, -1) : formatJson(value))
    }
    return text
  }

  /** @returns the text that precedes a value, or the next elements of an array */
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
