import { type AnyCodec, type Field, type JsonValue, formatJson } from '@etcd-ts/api'
import type { Task } from '@etcd-ts/platform'

const LENGTH_DELIMITED = 2
const FIELDS_PER_STEP = 2048
/** A field that has to be converted counts as this many, and one more for each of its bytes. */
const CONVERSION_FIELDS = 32
const QUOTES = 2
const BRACKETS = 2

/** A message whose end has not been reached. */
interface OpenMessage {
  readonly codec: AnyCodec
  /** Indexed by field number. */
  readonly fields: readonly (Field | undefined)[]
  /** End offset, counted from the start of the first chunk. */
  readonly end: number
  /** The last field that appears in the JSON. */
  last: Field | undefined
}

/**
 * Returns the UTF-8 size of the text that `ChunkedJson` makes of these chunks. HTTP chunks and WebSocket frames begin with
 * their size, and keeping the text until it is known would take a copy for each client. Keys, values and numbers are sized
 * from their encoding, which is many times faster than converting them.
 */
export function* jsonSizeOf(codec: AnyCodec, chunks: readonly Uint8Array[]): Task<number> {
  const size = new JsonSize(codec)
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; yield) at = size.add(chunk, at)
  }
  return size.bytes
}

class JsonSize {
  bytes = BRACKETS
  /** Outermost first. */
  readonly #open: OpenMessage[]
  /** The protobuf bytes that have been added. */
  #offset = 0

  constructor(codec: AnyCodec) {
    this.#open = [open(codec, Infinity)]
  }

  /** Adds one step's worth of the fields in `chunk` from `at` on. @returns the offset of the next field */
  add(chunk: Uint8Array, at: number): number {
    const chunkOffset = this.#offset - at
    let message = this.#open.at(-1)!
    for (let left = FIELDS_PER_STEP; left > 0 && at < chunk.length; left--) {
      const begin = at
      const valueAt = varintEnd(chunk, at)
      const tag = varint(chunk, at, valueAt)
      at = varintEnd(chunk, valueAt)
      const value = varint(chunk, valueAt, at)
      const isDelimited = (tag & 7) === LENGTH_DELIMITED
      const field = message.fields[tag >>> 3]
      if (field?.kind === 'message' && field.label !== 'map') {
        this.bytes += prefixSize(message, field) + BRACKETS
        this.#open.push((message = open(field.codec!(), chunkOffset + at + value)))
      } else {
        if (isDelimited) at += value
        if (field === undefined) {
          // Unknown fields are skipped.
        } else if (value > 0 && field.kind === 'bytes') {
          this.bytes += prefixSize(message, field) + QUOTES + 4 * Math.ceil(value / 3)
        } else if (value > 0 && !isDelimited && (field.kind === 'int64' || field.kind === 'uint64')) {
          const digits = Number.isSafeInteger(value) ? digitsOf(value) : longDigits(field, chunk, valueAt, at)
          this.bytes += prefixSize(message, field) + QUOTES + digits
        } else {
          this.bytes += convertedSize(message, field, chunk, begin, at)
          left -= CONVERSION_FIELDS + at - begin
        }
      }
      while (message.end === chunkOffset + at) {
        this.#open.pop()
        message = this.#open.at(-1)!
      }
    }
    this.#offset = chunkOffset + at
    return at
  }
}

const fieldsByNumber = new Map<AnyCodec, OpenMessage['fields']>()

function open(codec: AnyCodec, end: number): OpenMessage {
  let fields = fieldsByNumber.get(codec)
  if (fields === undefined) {
    const table: Field[] = []
    for (const field of codec.fields) table[field.number] = field
    fieldsByNumber.set(codec, (fields = table))
  }
  return { codec, fields, end, last: undefined }
}

/** Begins a value of `field`. @returns the size of the comma and name before it, and of the brackets of a new array */
function prefixSize(message: OpenMessage, field: Field): number {
  const { last } = message
  const isList = field.label === 'repeated'
  if (isList && field === last) return ','.length
  message.last = field
  return (last === undefined ? 0 : ','.length) + field.name.length + '"":'.length + (isList ? BRACKETS : 0)
}

/** Sizes the field in `chunk[at, end)` by converting it: texts, enums, and zeros, which JSON may omit. */
function convertedSize(
  message: OpenMessage,
  field: Field,
  chunk: Uint8Array,
  at: number,
  end: number,
): number {
  const { codec } = message
  const value = (codec.toJson(codec.decode(chunk, at, end)) as Record<string, JsonValue>)[field.name]
  if (value === undefined) return 0
  return (
    prefixSize(message, field) + Buffer.byteLength(formatJson(value)) - (Array.isArray(value) ? BRACKETS : 0)
  )
}

function varintEnd(bytes: Uint8Array, at: number): number {
  while (bytes[at]! >= 0x80) at++
  return at + 1
}

/** Rounded above 2^53. */
function varint(bytes: Uint8Array, at: number, end: number): number {
  let value = bytes[--end]!
  while (end > at) value = value * 0x80 + (bytes[--end]! & 0x7f)
  return value
}

function digitsOf(value: number): number {
  let digits = 1
  for (let limit = 10; limit <= value; limit *= 10) digits++
  return digits
}

/** The decimal length of a varint of more than 53 bits, such as a lease id or a negative number. */
function longDigits({ kind }: Field, bytes: Uint8Array, at: number, end: number): number {
  const low = varint(bytes, at, at + 5) - 2 ** 35 // without the fifth byte's continuation bit
  const value = (BigInt(varint(bytes, at + 5, end)) << 35n) | BigInt(low)
  return String(kind === 'int64' ? BigInt.asIntN(64, value) : value).length
}
