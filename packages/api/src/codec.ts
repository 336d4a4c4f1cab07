import type { JsonValue } from './json.ts'

/** One field of a message, as its `.proto` file declares it. */
export interface Field {
  readonly number: number
  /** The declared name, which JSON output uses. */
  readonly name: string
  /** The property of the message's interface; JSON input may use this name too. */
  readonly property: string
  /** Scalar type, or the full name of the message or enum. */
  readonly type: string
  readonly kind: 'uint64' | 'int64' | 'uint32' | 'bool' | 'string' | 'bytes' | 'enum' | 'message'
  /** `singular` in proto3, `optional` in proto2. */
  readonly label: 'singular' | 'optional' | 'repeated' | 'map'
  /** A 64-bit field whose values are `number`; without it they are `bigint`. */
  readonly counter?: true
  readonly oneof?: { readonly name: string; readonly property: string }
  /** The numbers of an enum by name. */
  readonly values?: Readonly<Record<string, number>>
  /** The codec of a message. */
  readonly codec?: () => AnyCodec
}

/** The value of a field in a message. Undefined for a member of a oneof that is not the chosen one. */
export function fieldValue({ oneof, property }: Field, message: unknown): unknown {
  const value = (message as Readonly<Record<string, unknown>>)[oneof?.property ?? property]
  if (oneof === undefined) return value
  const chosen = value as { case: string; value: unknown } | undefined
  return chosen?.case === property ? chosen.value : undefined
}

/**
 * The encoder and decoder of one message type.
 *
 * 64-bit counters (declared with `jstype = JS_NUMBER`) are `number`, and a value that is not a safe integer is a
 * DecodeError. All other 64-bit fields are `bigint`. Bytes fields are views into the decoded buffer: copy one to keep
 * it longer than the buffer. Invalid UTF-8 in a string is preserved as by `textOf`. Unknown fields are skipped.
 */
export interface Codec<Message, Init = Message> {
  /** Full name, `package.Message`. */
  readonly name: string
  /** Ordered by field number. */
  readonly fields: readonly Field[]
  /** Creates a message with the given fields, and defaults for the others. */
  create(init?: Init): Message
  /** @throws DecodeError when `bytes[start, end)` is not such a message */
  decode(bytes: Uint8Array, start?: number, end?: number): Message
  /**
   * Merges the fields in `bytes[start, end)` into `message` by protobuf's rules: scalars and oneofs are replaced,
   * repeated fields appended, and messages merged.
   *
   * @param depth the nesting depth of this message; the outermost has 1
   */
  merge(message: Message, bytes: Uint8Array, start: number, end: number, depth: number): void
  encode(message: Init): Uint8Array
  /** Returns the number of bytes that `write` needs. */
  encodedSize(message: Init): number
  /**
   * Writes to `out` at `at`, where there must be space for `encodedSize` bytes.
   *
   * @returns the next offset
   */
  write(message: Init, out: Uint8Array, at: number): number
  /** proto3 JSON as etcd's gateway writes it. */
  toJson(message: Message): JsonValue
  /** @throws JsonError when `value` does not describe such a message */
  fromJson(value: JsonValue): Message
}

/** A codec of any message type. */
export type AnyCodec = Codec<unknown, unknown>

/** A method of a service. */
export interface ServiceMethod {
  /** The `:path` of its calls. */
  readonly path: string
  readonly request: AnyCodec
  readonly response: AnyCodec
  readonly clientStreaming: boolean
  readonly serverStreaming: boolean
}

/** The methods of a service by name. */
export type Service = Readonly<Record<string, ServiceMethod>>
