import { bytesOf, textOf } from '@etcd-ts/api'

/**
 * Converts a store's values to bytes and back. `Written` is the type that `put` takes and `Read` the type that `get`
 * returns. If `encode` or `decode` throws, the call rejects with the reason `invalidValue`.
 */
export interface Codec<Read, Written = Read> {
  /** Returns the bytes to store. */
  encode(value: Written): Uint8Array
  /** Decodes stored bytes. `bytes` is a view into a shared buffer: copy whatever the result keeps. */
  decode(bytes: Uint8Array): Read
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
 * The schema's input is stored. Defaults and transformations are applied when it is read.
 */
export function json<Read, Written>(schema: StandardSchema<Written, Read>): Codec<Read, Written>
export function json(schema?: StandardSchema<unknown, unknown>): Codec<unknown> {
  const check = schema === undefined ? (value: unknown) => value : (value: unknown) => checked(schema, value)
  return {
    encode(value) {
      check(value)
      const written = JSON.stringify(value) as string | undefined
      if (written === undefined)
        throw new TypeError(`cannot serialize a value of type ${typeof value} as JSON`)
      return bytesOf(written)
    },
    decode: (value) => check(JSON.parse(textOf(value))),
  }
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
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] }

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
