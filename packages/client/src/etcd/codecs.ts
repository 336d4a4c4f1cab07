/** How values are written as bytes and read again: as text, as bytes, as JSON, or by a codec of one's own. */
import { bytesOf, textOf } from '@etcd-ts/api'

/**
 * Turns the values of a store into bytes and back. Whatever `decode` or `encode` throws ends the call with an EtcdError
 * whose `reason` is `invalidValue`.
 *
 * `Written` is what `put` takes, `Read` what `get` gives.
 */
export interface Codec<Read, Written = Read> {
  /** What is stored. */
  encode(value: Written): Uint8Array
  /** What is read. The bytes are lent: what is kept of them has to be copied. */
  decode(bytes: Uint8Array): Read
}

/** UTF-8. Bytes that are none are kept as lone surrogates, so that a value that is written back is the same. */
export const text: Codec<string, string | Uint8Array> = {
  encode: bytesOfValue,
  decode: textOf,
}

/** The bytes as they are. */
export const bytes: Codec<Uint8Array, string | Uint8Array> = {
  encode: bytesOfValue,
  // Also so that `value.buffer` holds the value and nothing else.
  decode: (value) => Uint8Array.prototype.slice.call(value),
}

/**
 * JSON, of a type that is only claimed: nothing checks what is read.
 *
 * ```ts
 * const ports = etcd.at('/ports/', json<number>())
 * ```
 */
export function json<Value>(): Codec<Value>
/**
 * JSON, checked by a schema of any validator that follows Standard Schema (Zod, Valibot, ArkType, ...): a value that does not fit
 * is refused, both when it is written and when it is read.
 *
 * ```ts
 * const users = etcd.at('/users/', json(z.object({ name: z.string(), born: z.coerce.date() })))
 * ```
 *
 * What is stored is the schema's input; its defaults and transformations are applied on reading.
 */
export function json<Read, Written>(schema: StandardSchema<Written, Read>): Codec<Read, Written>
export function json(schema?: StandardSchema<unknown, unknown>): Codec<unknown> {
  const check = schema === undefined ? (value: unknown) => value : (value: unknown) => checked(schema, value)
  return {
    encode(value) {
      check(value)
      const written = JSON.stringify(value) as string | undefined
      if (written === undefined) throw new TypeError(`JSON has no form for ${typeof value}`)
      return bytesOf(written)
    },
    decode: (value) => check(JSON.parse(textOf(value))),
  }
}

/** What `json` needs of a validator: version 1 of Standard Schema (https://standardschema.dev). */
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
  if (result instanceof Promise) throw new TypeError('a schema with asynchronous checks cannot be used here')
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
    `a value is a string or a Uint8Array, not ${typeof value}; etcd.at(.., json()) takes others`,
  )
}
