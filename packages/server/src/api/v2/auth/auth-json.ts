import { JsonError, JsonNumber, JsonReader, type JsonValue } from '@etcd-ts/api'

/** A JSON object by lower-case field name. As in Go, names are case-insensitive and the last duplicate wins. */
export type Fields = ReadonlyMap<string, JsonValue>

/** Parses the first JSON value in `text` and ignores the rest. @throws JsonError unless it is an object or null */
export function parseFields(text: string): Fields {
  const value = new JsonReader(text).next()
  if (value === undefined) throw new JsonError('no value')
  return fieldsOf(value)
}

/** Null or a missing value yields no fields. @throws JsonError for any other non-object */
export function fieldsOf(value: JsonValue | undefined): Fields {
  if (value === undefined || value === null) return new Map()
  if (typeof value !== 'object' || Array.isArray(value) || value instanceof JsonNumber)
    throw new JsonError('not an object')
  return new Map(Object.entries(value).map(([name, member]) => [name.toLowerCase(), member]))
}

/** Null or a missing value yields the empty string. @throws JsonError for any other non-string */
export function textOf(value: JsonValue | undefined): string {
  if (value === undefined || value === null) return ''
  if (typeof value !== 'string') throw new JsonError('not a string')
  return value
}

/** Null or a missing value yields null. @throws JsonError unless it is an array of strings */
export function textsOf(value: JsonValue | undefined): readonly string[] | null {
  if (value === undefined || value === null) return null
  if (!Array.isArray(value)) throw new JsonError('not a list')
  return value.map(textOf)
}
