/**
 * Messages as JSON values: the proto3 mapping (https://protobuf.dev/programming-guides/json/) with the declared field names, zero
 * values left out, 64-bit numbers as strings.
 */
import { base64Text } from '@etcd-ts/platform/bytes'
import { type Recursion, type Task, inSteps, runToCompletion } from '@etcd-ts/platform/task'
import { decodeAnyBase64, decodePlainBase64 } from './base64.ts'
import type { AnyCodec, Codec, Field } from './codec.ts'
import { JsonError, JsonNumber, type JsonValue, parseJson } from './json.ts'
import { EMPTY } from './wire.ts'

type Properties = Record<string, unknown>

/** An error message repeats this much of an invalid value. */
const SHOWN_LENGTH_MAX = 1024

export function toJson(codec: AnyCodec, message: unknown): JsonValue {
  const json: Record<string, JsonValue> = {}
  for (const field of codec.fields) {
    let value: unknown
    if (field.oneof === undefined) {
      value = (message as Properties)[field.property]
      if (isZero(value)) continue
    } else {
      const chosen = (message as Properties)[field.oneof.property] as
        | { case: string; value: unknown }
        | undefined
      if (chosen?.case !== field.property) continue
      value = chosen.value
    }
    if (field.label === 'repeated')
      json[field.name] = (value as unknown[]).map((item) => scalarToJson(field, item))
    else if (field.label === 'map') json[field.name] = mapToJson(field, value as ReadonlyMap<string, unknown>)
    else json[field.name] = scalarToJson(field, value)
  }
  return json
}

function isZero(value: unknown): boolean {
  switch (typeof value) {
    case 'object':
      return value instanceof Map ? value.size === 0 : (value as { length?: number }).length === 0
    case 'bigint':
      return value === 0n
    default:
      return value === undefined || value === 0 || value === '' || value === false
  }
}

function mapToJson(field: Field, map: ReadonlyMap<string, unknown>): JsonValue {
  return Object.fromEntries(Array.from(map, ([key, value]) => [key, scalarToJson(field, value)]))
}

function scalarToJson(field: Field, value: unknown): JsonValue {
  switch (field.kind) {
    case 'message':
      return field.codec!().toJson(value)
    case 'bytes':
      return base64Text(value as Uint8Array)
    case 'enum':
      for (const name in field.values) if (field.values[name] === value) return name
      return value as number
    case 'uint64':
    case 'int64':
      return String(value)
    default:
      return value as boolean | number | string
  }
}

export function fromJson<Message>(codec: Codec<Message, never>, value: JsonValue): Message {
  return runToCompletion(fromJsonInSteps(codec, value))
}

/** Like `codec.fromJson`. */
export function fromJsonInSteps<Message>(codec: Codec<Message, never>, value: JsonValue): Task<Message> {
  return inSteps(messageFromJson(codec, value))
}

function* messageFromJson<Message>(codec: Codec<Message, never>, value: JsonValue): Recursion<Message> {
  const created = codec.create()
  if (value === null) return created
  const message = created as Properties
  if (!isObject(value)) throw mismatch(value, 'map[string]json.RawMessage')
  for (const field of codec.fields) {
    // Try the declared name first, so that the camel-case name wins if both are present.
    let input: JsonValue = null
    if (Object.hasOwn(value, field.name)) input = value[field.name]!
    if (Object.hasOwn(value, field.property)) input = value[field.property]!
    if (input === null) continue
    if (field.label === 'repeated') {
      if (!Array.isArray(input)) throw mismatch(input, '[]json.RawMessage')
      const items = message[field.property] as unknown[]
      for (const item of input as readonly JsonValue[]) {
        items.push(scalarFromJson(field, item) ?? (yield compoundFromJson(field, item)))
        yield
      }
    } else if (field.label === 'map') {
      if (!isObject(input)) throw mismatch(input, 'map[string]json.RawMessage')
      const items = message[field.property] as Map<string, unknown>
      for (const [key, item] of Object.entries(input))
        items.set(key, scalarFromJson(field, item) ?? (yield compoundFromJson(field, item)))
    } else {
      const item = scalarFromJson(field, input) ?? (yield compoundFromJson(field, input))
      if (field.oneof === undefined) message[field.property] = item
      else message[field.oneof.property] = { case: field.property, value: item }
    }
  }
  return created
}

function isObject(value: JsonValue): value is { readonly [name: string]: JsonValue } {
  return (
    typeof value === 'object' && value !== null && !Array.isArray(value) && !(value instanceof JsonNumber)
  )
}

/** Returns the error for a value of the wrong type. `type` is the Go type that etcd names in it. */
function mismatch(value: JsonValue, type: string): JsonError {
  const is = isObject(value)
    ? 'object'
    : Array.isArray(value)
      ? 'array'
      : typeof value === 'boolean'
        ? 'bool'
        : typeof value === 'string'
          ? 'string'
          : 'number'
  return new JsonError(`json: cannot unmarshal ${is} into Go value of type ${type}`)
}

/** Converts a message, or bytes in an unusual form. */
function compoundFromJson(field: Field, value: JsonValue): Recursion<unknown> {
  if (field.codec !== undefined) return messageFromJson(field.codec(), value)
  return typeof value === 'string' ? decodeAnyBase64(value) : bytesFromNumbers(value)
}

/** @returns undefined if the value needs `compoundFromJson` */
function scalarFromJson(field: Field, value: JsonValue): unknown {
  switch (field.kind) {
    case 'message':
      return undefined
    case 'string':
      if (value === null) return ''
      if (typeof value !== 'string') throw mismatch(value, 'string')
      return value
    case 'bool':
      if (value === null) return false
      if (typeof value !== 'boolean') throw mismatch(value, 'bool')
      return value
    case 'bytes':
      if (value === null) return EMPTY
      return typeof value === 'string' ? decodePlainBase64(value) : undefined
    case 'enum': {
      if (typeof value !== 'string') return Number(integer(value, 'protoreflect.EnumNumber', 32, true))
      const values = field.values!
      if (Object.hasOwn(values, value)) return values[value]
      throw new JsonError(
        `unknown value ${JSON.stringify(JSON.stringify(shown(value)))} for enum ${field.type}`,
      )
    }
    case 'uint32':
      return Number(integer(value, 'uint32', 32, false))
    case 'uint64':
    case 'int64': {
      const number = integer(value, field.kind, 64, field.kind === 'int64')
      if (field.counter === undefined) return number
      if (!Number.isSafeInteger(Number(number))) {
        throw new JsonError(`${field.name} outside of ±(2^53 - 1): ${number}`)
      }
      return Number(number)
    }
  }
}

/** No encoder writes bytes as numbers, but etcd reads them. */
function* bytesFromNumbers(value: JsonValue): Recursion<Uint8Array> {
  if (!Array.isArray(value)) throw mismatch(value, '[]uint8')
  const bytes = new Uint8Array(value.length)
  for (const [i, item] of (value as readonly JsonValue[]).entries()) {
    if (typeof item === 'string') throw mismatch(item, 'uint8')
    bytes[i] = Number(integer(item, 'uint8', 8, false))
    yield
  }
  return bytes
}

function shown(text: string): string {
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}...` : text
}

/** Parses an integer from a JSON number or a numeric string. */
function integer(value: JsonValue, type: string, bits: number, signed: boolean): bigint {
  // Parsing a whole document within the string would only choose among error messages.
  if (typeof value === 'string' && value.length > SHOWN_LENGTH_MAX && /^["[{]/.test(value.trimStart()))
    throw mismatch(value, type)
  const literal = typeof value === 'string' ? parseJson(value) : value
  if (literal === null) return 0n
  if (!(literal instanceof JsonNumber) && typeof literal !== 'number') throw mismatch(literal, type)
  const text = typeof literal === 'number' ? exactText(literal) : literal.text
  const number = /^-?\d{1,20}$/.test(text) ? BigInt(text) : scaledInteger(text)
  if (
    number !== undefined &&
    (signed ? BigInt.asIntN(bits, number) : BigInt.asUintN(bits, number)) === number
  ) {
    if (signed || !text.startsWith('-')) return number
  }
  throw new JsonError(`json: cannot unmarshal number ${shown(text)} into Go value of type ${type}`)
}

/** The exact value of a literal such as `60.0` or `1e3`; undefined if it is no integer, or far beyond 64 bits. */
function scaledInteger(text: string): bigint | undefined {
  const match = /^(-?\d{1,40})(?:\.(\d{1,40}))?(?:e([+-]?\d{1,2}))?$/i.exec(text)
  if (match === null) return undefined
  const [, whole, fraction = '', exponent = '0'] = match
  const digits = BigInt(`${whole}${fraction}`)
  const shift = BigInt(exponent) - BigInt(fraction.length)
  if (shift >= 0n) return digits * 10n ** shift
  return digits % 10n ** -shift === 0n ? digits / 10n ** -shift : undefined
}

function exactText(value: number): string {
  if (Number.isInteger(value) && !Number.isSafeInteger(value)) {
    throw new JsonError(`${value} may have been rounded: pass it as a string`)
  }
  return String(value)
}
