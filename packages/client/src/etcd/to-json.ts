/** Lets `JSON.stringify` accept results, whose IDs are bigints. */

/** An accessor is stored in the objects' shared hidden class. A value would cost each entry 40 bytes. */
const TO_JSON: PropertyDescriptor = {
  get: () => toJSON,
  set(this: object, value: unknown) {
    Object.defineProperty(this, 'toJSON', { value, writable: true })
  },
  configurable: true,
}

/**
 * Gives a result a `toJSON` that writes bigints as decimal strings and bytes as base64, as etcd's JSON gateway does.
 * It is an own property that is not enumerable, so that the result still equals a plain object.
 */
export function withToJson<const Result extends object>(result: Result): Result {
  return Object.defineProperty(result, 'toJSON', TO_JSON)
}

function toJSON(this: object): object {
  return Object.fromEntries(Object.entries(this).map(([name, value]) => [name, jsonOf(value)]))
}

/** A field or a decoded value in a form that `JSON.stringify` accepts. */
export function jsonOf(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value)
  if (!(value instanceof Uint8Array)) return value
  return btoa(Array.from(value, (byte) => String.fromCharCode(byte)).join(''))
}
