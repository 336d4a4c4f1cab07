/**
 * Reads a protobuf message without its schema. A message is a sequence of fields:
 *
 *     varint (number << 3 | wire type) | varint, 8 bytes, a varint length and that many bytes, or 4 bytes
 *
 * @see https://protobuf.dev/programming-guides/encoding/
 */
import { textOf } from '@etcd-ts/api'

export interface Field {
  readonly number: number
  readonly type: 'varint' | 'fixed64' | 'bytes' | 'fixed32'
  /** A view into the message, without the tag and the length. */
  readonly content: Uint8Array
  /** The offset after the tag. */
  readonly tagEnd: number
  /** The offset after the field. */
  readonly end: number
}

/** By wire type. Groups (3 and 4) are deprecated, and accepting them would let more data pass for a message. */
const TYPES = ['varint', 'fixed64', 'bytes', undefined, undefined, 'fixed32'] as const
const NUMBER_MAX = 2 ** 29 - 1
const VARINT_BYTES_MAX = 10
const FIELDS_MAX = 100_000

/** @returns undefined unless all of `message` consists of fields, and of no more than `FIELDS_MAX` */
export function fieldsOf(message: Uint8Array): Field[] | undefined {
  const fields: Field[] = []
  for (let at = 0; at < message.length;) {
    const field = fieldAt(message, at)
    if (field === undefined || fields.length === FIELDS_MAX) return undefined
    fields.push(field)
    at = field.end
  }
  return fields
}

function fieldAt(message: Uint8Array, at: number): Field | undefined {
  const tag = varintAt(message, at)
  if (tag === undefined) return undefined
  const [number, type] = [Math.floor(tag.value / 8), TYPES[tag.value % 8]]
  if (type === undefined || number < 1 || number > NUMBER_MAX) return undefined
  let [start, end] = [tag.end, tag.end + (type === 'fixed64' ? 8 : 4)]
  if (type === 'varint' || type === 'bytes') {
    const first = varintAt(message, start)
    if (first === undefined) return undefined
    if (type === 'bytes') start = first.end
    end = type === 'bytes' ? start + first.value : first.end
  }
  if (end > message.length) return undefined
  return { number, type, content: message.subarray(start, end), tagEnd: tag.end, end }
}

/** @returns its value, which is rounded above 2^53, and the offset after it */
function varintAt(bytes: Uint8Array, start: number): { value: number; end: number } | undefined {
  let value = 0
  for (let i = 0; i < VARINT_BYTES_MAX && start + i < bytes.length; i++) {
    const byte = bytes[start + i]!
    value += (byte & 127) * 128 ** i
    if (byte < 128) return { value, end: start + i + 1 }
  }
  return undefined
}

/** The value of a varint field, as an int64. */
export function integerOf({ content }: Field): bigint {
  const bits = content.reduceRight((high, byte) => (high << 7n) | BigInt(byte & 127), 0n)
  return BigInt.asIntN(64, bits)
}

/** The content of the length-delimited field at a path of field numbers. */
export function contentAt(message: Uint8Array | undefined, ...path: number[]): Uint8Array | undefined {
  return path.reduce<Uint8Array | undefined>(
    (outer, number) =>
      outer && fieldsOf(outer)?.find((field) => field.number === number && field.type === 'bytes')?.content,
    message,
  )
}

/** @returns undefined unless the bytes are UTF-8 without control characters other than tabs and line ends */
export function readableText(bytes: Uint8Array): string | undefined {
  if (bytes.some((byte) => byte < 32 && byte !== 9 && byte !== 10 && byte !== 13)) return undefined
  const text = textOf(bytes)
  return text.isWellFormed() ? text : undefined
}
