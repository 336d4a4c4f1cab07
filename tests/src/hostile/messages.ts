// Requests that are generated from the fields of their type. They are encoded here, because the codecs reject extreme values.
import type { AnyCodec, Field } from '@etcd-ts/api'
import { varint } from '../common/http2-frames.ts'

/** The fields of a message, in the order in which they are sent. */
export type Message = readonly (readonly [Field, Value])[]
type Value = bigint | Buffer | Message

/** The name of the user, role, lock and election of typical requests. No request touches a key that sorts before it. */
export const NAME = 'x'
export const KEY = `${NAME}/1`
export const LEASE_ID = 7n

const DEPTH_MAX = 3

const TYPICAL: Readonly<Record<string, bigint | Buffer>> = {
  ...Object.fromEntries(
    ['name', 'user', 'role', 'password', 'value'].map((name) => [name, Buffer.from(NAME)]),
  ),
  key: Buffer.from(KEY),
  ID: LEASE_ID,
  lease: LEASE_ID,
  TTL: 3600n,
}

const around = (value: bigint): bigint[] => [value - 1n, value]
const INT64 = [-(2n ** 63n), -(2n ** 53n), -1n, 0n, 1n, 2n ** 31n, ...around(2n ** 53n), 2n ** 63n - 1n]
/** None is a URL, so a member never gets an address to dial. */
const TEXTS = ['', 'y', '\xff\xfe', 'y\0"\\\n%', 'y'.repeat(1025), 'y'.repeat(20_000)].map((text) =>
  Buffer.from(text, 'latin1'),
)

function extremesOf(field: Field, depth: number): readonly Value[] {
  switch (field.kind) {
    case 'int64':
      return INT64
    case 'uint64':
    case 'uint32':
      return [0n, 1n, ...around(2n ** 32n), 2n ** 53n, 2n ** 64n - 1n]
    case 'bool':
      return [1n]
    case 'enum':
      return [...Object.values(field.values ?? {}), -1, 2 ** 31 - 1].map(BigInt)
    case 'bytes':
      return field.name === 'range_end' ? [...TEXTS, Buffer.of(0)] : TEXTS
    case 'string':
      return [...TEXTS, Buffer.from('__proto__')]
    case 'message':
      return depth < DEPTH_MAX && field.codec ? [[], ...extremeMessages(field.codec(), depth + 1)] : []
  }
}

const excludes = (a: Field, b: Field): boolean =>
  a === b || (a.oneof !== undefined && a.oneof.name === b.oneof?.name)

/** A request that is likely to succeed. */
export function typicalMessage(codec: AnyCodec, depth = 1): Message {
  const message: [Field, Value][] = []
  for (const field of codec.fields) {
    if (message.some(([other]) => excludes(field, other))) continue
    if (field.codec !== undefined) {
      if (depth < DEPTH_MAX) message.push([field, typicalMessage(field.codec(), depth + 1)])
      continue
    }
    const value = TYPICAL[field.name]
    if (value !== undefined) message.push([field, value])
  }
  return message
}

/** The typical request with each extreme value of each field, nested ones included. */
export function extremeMessages(codec: AnyCodec, depth = 1): Message[] {
  const typical = typicalMessage(codec, depth)
  return codec.fields.flatMap((field) => {
    const others = typical.filter(([other]) => !excludes(field, other))
    return extremesOf(field, depth).map((value): Message => [...others, [field, value]])
  })
}

export function protobufOf(message: Message): Buffer {
  return Buffer.concat(
    message.flatMap(([{ number }, value]) => {
      const tag = BigInt(number) << 3n
      if (typeof value === 'bigint') return [Buffer.of(...varint(tag), ...varint(BigInt.asUintN(64, value)))]
      const bytes = Buffer.isBuffer(value) ? value : protobufOf(value)
      return [Buffer.of(...varint(tag | 2n), ...varint(BigInt(bytes.length))), bytes]
    }),
  )
}

export function jsonOf(message: Message): string {
  const members = message.map(([field, value]) => {
    const text = jsonValueOf(field, value)
    return `"${field.name}":${field.label === 'repeated' ? `[${text}]` : text}`
  })
  return `{${members.join()}}`
}

function jsonValueOf({ kind }: Field, value: Value): string {
  if (typeof value === 'bigint') return kind === 'bool' ? String(value !== 0n) : String(value)
  if (!Buffer.isBuffer(value)) return jsonOf(value)
  return JSON.stringify(value.toString(kind === 'bytes' ? 'base64' : 'latin1'))
}
