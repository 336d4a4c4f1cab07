import { bytesOf, textOf } from '@etcd-ts/api'
import { type Edit, editJson } from './json-update/json-update.ts'

/**
 * Converts a store's values to bytes and back. `Written` is the type that `put` takes and `Read` the type that `get`
 * returns. If `encode` or `decode` throws, the call rejects with the reason `invalidValue`.
 */
export interface Codec<Read, Written = Read> {
  /** Returns the bytes to store. */
  encode(value: Written): Uint8Array
  /** Decodes stored bytes. `bytes` is a view into a shared buffer: copy whatever the result keeps. */
  decode(bytes: Uint8Array): Read
  /** Replaces both when `update` changes an existing value. @internal */
  beginUpdate?(stored: Uint8Array): Edit
}

/**
 * UTF-8 text, the default codec. Invalid bytes are decoded as lone surrogates, so every value survives a round trip.
 */
export const text: Codec<string, string | Uint8Array> = {
  encode: bytesOfValue,
  decode: textOf,
}

/** Raw bytes. */
export const bytes: Codec<Uint8Array, string | Uint8Array> = {
  encode: bytesOfValue,
  // A copy, which also ensures that `value.buffer` contains nothing else.
  decode: (value) => Uint8Array.prototype.slice.call(value),
}

/**
 * JSON without validation: `Value` is only asserted.
 *
 * ```ts
 * const ports = etcd.at('/ports/', json<number>())
 * ```
 */
export function json<Value>(): Codec<Value>
/**
 * JSON, validated on every write and read by a Standard Schema (Zod, Valibot, ArkType and others). Asynchronous
 * schemas are not supported.
 *
 * ```ts
 * const users = etcd.at('/users/', json(z.object({ name: z.string(), born: z.coerce.date() })))
 * ```
 *
 * The schema's input is stored. Defaults and transformations are applied when it is read. A value that could not be
 * read back, such as that of `z.date()`, is rejected. `update` follows three rules:
 *
 * - What its function left unchanged keeps its stored form. What it changed is stored as `put` would store it.
 * - Fields that the schema does not know stay with the object that had them. The root is always the same object. Any other
 *   may be moved, modified or copied with `...`, for which it carries a symbol while the function runs. One that is rebuilt
 *   or cloned, and changed, is a new object.
 * - If what is kept would change how the result reads back, the unknown fields are dropped. If that is not enough, the
 *   result alone is stored.
 *
 * `z.record` rejects the symbol, so leave validating the result to `update`. If a schema both transforms the elements of an
 * array and sorts or filters them, they need a unique field that it leaves alone. Otherwise a change of the array counts as
 * a change of every element.
 */
export function json<Read, Written>(schema: StandardSchema<Written, Read>): Codec<Read, Written>
export function json(schema?: StandardSchema<unknown, unknown>): Codec<unknown> {
  if (schema === undefined)
    return {
      encode: (value) => bytesOf(serialize(value)),
      decode: (value): unknown => JSON.parse(textOf(value)),
    }
  const read = (input: unknown): unknown => checked(schema, input)
  const encode = (value: unknown): Uint8Array => {
    // JSON has null for NaN and for an invalid date, so the check below could pass them.
    read(value)
    const written = serialize(value)
    try {
      read(JSON.parse(written))
    } catch (cause) {
      throw new TypeError(
        `as JSON, the value could not be read back (${(cause as Error).message}); use a schema that accepts JSON, such as z.coerce.date() instead of z.date()`,
        { cause },
      )
    }
    return bytesOf(written)
  }
  const codec: Codec<unknown> = {
    encode,
    decode: (value) => read(JSON.parse(textOf(value))),
  }
  // Not enumerable, so that a codec such as `{ ...json(schema), encode }` does not inherit it.
  return Object.defineProperty(codec, 'beginUpdate', {
    value: (stored: Uint8Array) => editJson(codec, stored),
  })
}

function serialize(value: unknown): string {
  const written = JSON.stringify(value) as string | undefined
  if (written === undefined) throw new TypeError(`cannot serialize a value of type ${typeof value} as JSON`)
  return written
}

/** The part of Standard Schema version 1 (https://standardschema.dev) that `json` uses. */
export interface StandardSchema<Input, Output> {
  readonly '~standard': {
    readonly version: 1
    readonly vendor: string
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>
    readonly types?: { readonly input: Input; readonly output: Output } | undefined
  }
}

export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] }

export interface SchemaIssue {
  readonly message: string
  readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined
}

function checked(schema: StandardSchema<unknown, unknown>, value: unknown): unknown {
  const result = schema['~standard'].validate(value)
  if (result instanceof Promise) {
    // Zod returns a rejected promise if a transform or refinement throws. Unhandled, it would end the process.
    result.catch(() => undefined)
    throw new TypeError(
      'the schema threw an error or returned a promise; asynchronous schemas are not supported',
    )
  }
  if (result.issues === undefined) return result.value
  throw new TypeError(result.issues.map(issueText).join('; '), { cause: result.issues })
}

function issueText({ message, path = [] }: SchemaIssue): string {
  const location = path.map((part) => String(typeof part === 'object' ? part.key : part)).join('.')
  return location === '' ? message : `${location}: ${message}`
}

function bytesOfValue(value: string | Uint8Array): Uint8Array {
  if (typeof value === 'string') return bytesOf(value)
  if (value instanceof Uint8Array) return value
  throw new TypeError(
    `value must be a string or a Uint8Array, not ${typeof value}; use etcd.at(prefix, json()) for other types`,
  )
}
