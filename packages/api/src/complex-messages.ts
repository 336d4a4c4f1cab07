/**
 * Decodes and encodes *complex* messages: those with so many fields or levels that the generated codecs would block the event
 * loop or overflow the stack. The results are those of the generated codecs, which still handle each small part. Only for proto3
 * messages without maps.
 */
import { type Recursion, type Task, inSteps } from '@etcd-ts/platform/task'
import { type AnyCodec, type Codec, type Field, fieldValue } from './codec.ts'
import {
  DecodeError,
  allocate,
  next,
  readLength,
  readLongTag,
  sizeOfVarint,
  skipField,
  tooDeep,
  writeVarint,
} from './wire.ts'

/** More than any txn has within the default `--max-txn-ops`, unless it nests others. */
const SIMPLE_FIELDS_MAX = 8192
const SIMPLE_DEPTH_MAX = 16
/** A field or a level takes at least two bytes, so a part of this size is neither slow nor too deep to decode. */
const PART_BYTES = 512
/** The deepest nesting that etcd 3.7 decodes. Earlier releases of etcd have no limit. */
const ETCD_DEPTH_MAX = 10_000
const LENGTH_DELIMITED = 2
const NO_FIELDS: readonly number[] = []

type Properties = Record<string, unknown>

/** The field with this tag, if it is a message. */
function messageField({ fields }: AnyCodec, tag: number): Field | undefined {
  if ((tag & 7) !== LENGTH_DELIMITED) return undefined
  for (const field of fields) if (field.number === tag >>> 3) return field.codec && field
  return undefined
}

/** The fields of a message that are messages themselves, by tag. Every txn is checked against these, on every member. */
type Nesting = ReadonlyMap<number, Nesting>

const nestings = new Map<AnyCodec, Nesting>()

function nestingOf(codec: AnyCodec): Nesting {
  const known = nestings.get(codec)
  if (known !== undefined) return known
  const nesting = new Map<number, Nesting>()
  // This comes first, because a message can contain itself.
  nestings.set(codec, nesting)
  for (const field of codec.fields)
    if (field.codec !== undefined) nesting.set(8 * field.number + LENGTH_DELIMITED, nestingOf(field.codec()))
  return nesting
}

/** Whether an encoded message is complex. It takes bounded time, and so does `codec.decode` if the result is false. */
export function isComplex(codec: AnyCodec, bytes: Uint8Array, start = 0, end = bytes.length): boolean {
  try {
    return (
      end - start > PART_BYTES && fieldsLeft(nestingOf(codec), bytes, start, end, SIMPLE_FIELDS_MAX, 1) < 0
    )
  } catch (error) {
    if (error instanceof DecodeError) return false // the decoder gets no further either
    throw error
  }
}

function fieldsLeft(
  nesting: Nesting,
  bytes: Uint8Array,
  at: number,
  end: number,
  left: number,
  depth: number,
): number {
  if (depth > SIMPLE_DEPTH_MAX) return -1
  while (at < end && --left >= 0) {
    const tag = readLongTag(bytes, at, end)
    const inner = nesting.get(tag)
    if (inner === undefined) at = skipField('', NO_FIELDS, tag, bytes, next, end)
    else {
      at = readLength(bytes, next, end)
      left = fieldsLeft(inner, bytes, next, at, left, depth + 1)
    }
  }
  return left
}

/** Like `codec.decode`. @param depthMax messages up to this depth are accepted @throws DecodeError */
export function* decodeInSteps<Message>(
  codec: Codec<Message, never>,
  bytes: Uint8Array,
  depthMax = ETCD_DEPTH_MAX,
): Task<Message> {
  const root = codec.create()
  const open = [{ type: codec as AnyCodec, message: root as Properties, end: bytes.length }]
  for (let at = 0; open.length > 0;) {
    const { type, message, end } = open.at(-1)!
    if (open.length > depthMax) throw tooDeep(type.name, depthMax)
    const start = at
    let large: { field: Field; start: number; end: number } | undefined
    while (large === undefined && at < end && at - start < PART_BYTES) {
      const tag = readLongTag(bytes, at, end)
      const stop = skipField(type.name, NO_FIELDS, tag, bytes, next, end)
      const field = stop - at > PART_BYTES ? messageField(type, tag) : undefined
      if (field === undefined) at = stop
      else large = { field, start: next, end: stop }
    }
    type.merge(message, bytes, start, at, 1)
    if (large !== undefined) {
      open.push({ type: large.field.codec!(), message: addMessage(message, large.field), end: large.end })
      at = large.start
    } else if (at === end) open.pop()
    yield
  }
  return root
}

/** @returns the message that the next occurrence of `field` is merged into, by the rules of `Codec.merge` */
function addMessage(parent: Properties, { codec, oneof, label, property }: Field): Properties {
  const value = codec!().create() as Properties
  if (oneof !== undefined) parent[oneof.property] = { case: property, value }
  else if (label === 'repeated') (parent[property] as unknown[]).push(value)
  else return (parent[property] ??= value) as Properties
  return value
}

/** Like `codec.encode`, which measures a message again for each level that it is nested in. */
export function* encodeInSteps<Init>(codec: Codec<unknown, Init>, message: Init): Task<Uint8Array> {
  if (isFlat(codec)) return codec.encode(message)
  const writer = new BackwardWriter()
  yield* inSteps(writer.nested(codec, message as Properties))
  return writer.written()
}

function isFlat({ fields }: AnyCodec): boolean {
  return fields.every(({ kind }) => kind !== 'message')
}

/** Writes the last field first, so that the length of a message is known when it has to be written. */
class BackwardWriter {
  #bytes = allocate(PART_BYTES)
  #length = 0

  written(): Uint8Array {
    return this.#bytes.subarray(this.#bytes.length - this.#length)
  }

  *nested(codec: AnyCodec, message: Properties): Recursion {
    const { fields } = codec
    for (let f = fields.length - 1; f >= 0; f--) {
      const field = fields[f]!
      const value = fieldValue(field, message)
      if (value === undefined) continue
      const type = field.codec?.()
      if (type === undefined) {
        const { property } = field.oneof ?? field
        this.#flat(codec, { [property]: message[property] })
        continue
      }
      const items = (field.label === 'repeated' ? value : [value]) as Properties[]
      for (let i = items.length - 1; i >= 0; i--) {
        const before = this.#length
        yield isFlat(type) ? this.#flat(type, items[i]!) : this.nested(type, items[i]!)
        this.#varint(this.#length - before)
        this.#varint((field.number << 3) | LENGTH_DELIMITED)
      }
    }
  }

  #flat(codec: AnyCodec, message: Properties): void {
    const at = this.#prepend(codec.encodedSize(message))
    codec.write(message, this.#bytes, at)
  }

  #varint(value: number): void {
    const at = this.#prepend(sizeOfVarint(value))
    writeVarint(this.#bytes, at, value)
  }

  /** @returns the offset of `size` new bytes */
  #prepend(size: number): number {
    if (this.#length + size > this.#bytes.length) {
      const written = this.written()
      this.#bytes = allocate(2 * this.#length + size + PART_BYTES)
      this.#bytes.set(written, this.#bytes.length - this.#length)
    }
    this.#length += size
    return this.#bytes.length - this.#length
  }
}
