/**
 * Kubernetes stores an object as a protobuf message after a four-byte magic number:
 *
 *     6b 38 73 00 | message
 *
 * A nested field can be replaced without the schema, because only the lengths of the enclosing messages change.
 */
import { joinBytes, sizeOfVarint, writeVarint } from '@etcd-ts/api'

const MAGIC = Uint8Array.of(0x6b, 0x38, 0x73, 0)

/** Replaces the field that spans exactly the bytes `[start, end)`. @returns undefined if there is none */
export function withField(
  object: Uint8Array,
  start: number,
  end: number,
  content: Uint8Array,
): Uint8Array | undefined {
  if (!MAGIC.every((byte, i) => object[i] === byte)) return undefined
  const { length } = MAGIC
  const message = withFieldOf(object.subarray(length), start - length, end - length, content)
  return message && joinBytes([MAGIC, message])
}

function withFieldOf(
  message: Uint8Array,
  start: number,
  end: number,
  content: Uint8Array,
): Uint8Array | undefined {
  for (let at = 0; at < start;) {
    const tag = varintAt(message, at)
    const value = varintAt(message, tag.end)
    const fieldEnd = endOf(tag.value & 7, tag.end, value)
    if (fieldEnd === undefined || fieldEnd > message.length) return undefined
    if (fieldEnd < end) {
      at = fieldEnd
      continue
    }
    if ((tag.value & 7) !== 2) return undefined
    const isField = value.end === start && fieldEnd === end
    const inner = isField
      ? content
      : withFieldOf(message.subarray(value.end, fieldEnd), start - value.end, end - value.end, content)
    if (inner === undefined) return undefined
    const size = new Uint8Array(sizeOfVarint(inner.length))
    writeVarint(size, 0, inner.length)
    return joinBytes([message.subarray(0, tag.end), size, inner, message.subarray(fieldEnd)])
  }
  return undefined
}

interface Varint {
  readonly value: number
  /** The offset after the varint. */
  readonly end: number
}

function varintAt(bytes: Uint8Array, at: number): Varint {
  let value = 0
  for (let factor = 1; ; factor *= 128) {
    const byte = bytes[at++] ?? 0
    value += (byte & 127) * factor
    if (byte < 128) return { value, end: at }
  }
}

/** The end offset of a field value that starts at `start`. Undefined for an unsupported wire type. */
function endOf(type: number, start: number, { value, end }: Varint): number | undefined {
  if (type === 0) return end
  if (type === 1) return start + 8
  if (type === 2) return end + value
  return type === 5 ? start + 4 : undefined
}
