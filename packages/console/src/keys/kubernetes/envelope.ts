/**
 * Kubernetes stores a built-in object as a protobuf message after a four-byte magic number:
 *
 *     6b 38 73 00 | 1: { 1: apiVersion, 2: kind }, 2: the object
 *
 * A nested field can be replaced without the schema, because only the lengths of the enclosing messages change.
 */
import { joinBytes, sizeOfVarint, writeVarint } from '@etcd-ts/api'
import { fieldsOf } from '../protobuf/fields.ts'

const MAGIC = Uint8Array.of(0x6b, 0x38, 0x73, 0)

/** The message after the magic number. @returns undefined if the value does not start with it */
export function envelopeOf(value: Uint8Array): Uint8Array | undefined {
  return MAGIC.every((byte, i) => value[i] === byte) ? value.subarray(MAGIC.length) : undefined
}

/** Replaces the field that spans exactly the bytes `[start, end)`. @returns undefined if there is none */
export function withField(
  object: Uint8Array,
  start: number,
  end: number,
  content: Uint8Array,
): Uint8Array | undefined {
  const envelope = envelopeOf(object)
  const message = envelope && withFieldOf(envelope, start - MAGIC.length, end - MAGIC.length, content)
  return message && joinBytes([MAGIC, message])
}

function withFieldOf(
  message: Uint8Array,
  start: number,
  end: number,
  content: Uint8Array,
): Uint8Array | undefined {
  const field = fieldsOf(message)?.find((field) => field.end >= end)
  if (field?.type !== 'bytes') return undefined
  const from = field.end - field.content.length
  if (from > start) return undefined
  const isField = from === start && field.end === end
  const inner = isField ? content : withFieldOf(field.content, start - from, end - from, content)
  if (inner === undefined) return undefined
  const size = new Uint8Array(sizeOfVarint(inner.length))
  writeVarint(size, 0, inner.length)
  return joinBytes([message.subarray(0, field.tagEnd), size, inner, message.subarray(field.end)])
}
