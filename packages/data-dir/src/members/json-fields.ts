import { JsonNumber, type JsonValue } from '@etcd-ts/api'

/** The fields of a JSON object. Each may be missing or have an unexpected type. */
export type JsonFields = Readonly<Record<string, JsonValue | undefined>>

export function jsonFields(value: JsonValue | undefined): JsonFields {
  return typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof JsonNumber)
    ? (value as JsonFields)
    : {}
}
