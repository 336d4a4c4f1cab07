/**
 * The export format. It is a single JSON value, so that a truncated file is never valid.
 *
 *     {
 *       "prefix": "/app/",                  optional; all keys start with it
 *       "cluster": "cdf818194e3a8c32",      optional; with "revision", tells which keys were modified later
 *       "revision": 7,
 *       "keys": [
 *         {"key": "/app/a", "value": "text"},
 *         {"key_base64": "L2FwcC//", "value_base64": "/wA=", "lease": "694d77aa9e38260f"}
 *       ]
 *     }
 *
 * An entry outside "keys" is a `KeyValue` in protobuf JSON, as in `etcdctl get -w json` and the responses of the JSON
 * gateway. There, "key" and "value" are base64.
 */
import { base64Text, decodeBase64, JsonError, JsonNumber, type JsonValue, mvccpb } from '@etcd-ts/api'
import { utf8Bytes, utf8Text } from '@etcd-ts/platform/bytes'
import { printable } from '@etcd-ts/platform/terminal'
import { excerpt, FileError, type JsonObject, lineOf, LIST } from './json-objects.ts'

export interface FileHeader {
  readonly prefix?: Uint8Array | undefined
  readonly clusterId?: bigint | undefined
  readonly revision?: number | undefined
}

export interface FileEntry extends Pick<mvccpb.KeyValue, 'key' | 'value' | 'lease'> {
  /** Of its key. */
  readonly line: number
  /** Only in protobuf JSON. */
  readonly modRevision?: number
}

const HEADER_FIELDS = ['prefix', 'prefix_base64', 'cluster', 'revision', 'keys']
const ENTRY_FIELDS = ['key', 'key_base64', 'value', 'value_base64', 'lease']
export const EXAMPLE = '{"keys": [{"key": "a", "value": "b"}]}'
// oxlint-disable-next-line no-control-regex -- they are what tells binary data from text
const BINARY = /[\0-\x08\x0b\x0c\x0e-\x1f\ufffd]/

export const FILE_END = '\n  ]\n}\n'

export function fileStart(prefix: Uint8Array, clusterId: bigint, revision: number): string {
  const origin = `"cluster": "${clusterId.toString(16)}",\n  "revision": ${revision}`
  return `{\n  ${fieldText('prefix', prefix)},\n  ${origin},\n  "keys": [`
}

export function entryText({ key, value, lease }: mvccpb.KeyValue): string {
  const leaseField = lease === 0n ? '' : `, "lease": "${lease.toString(16)}"`
  return `{${fieldText('key', key)}, ${fieldText('value', value)}${leaseField}}`
}

function fieldText(name: string, bytes: Uint8Array): string {
  const text = utf8Text(bytes)
  if (BINARY.test(text)) return `"${name}_base64": "${base64Text(bytes)}"`
  return `"${name}": ${printable(JSON.stringify(text))}`
}

export function isBinary(bytes: Uint8Array): boolean {
  return BINARY.test(utf8Text(bytes))
}

/** Reads the object that holds "keys". @throws FileError */
export function headerOf(object: JsonObject): FileHeader {
  checkNames(object, HEADER_FIELDS)
  if (object.fields.get('keys') !== LIST)
    throw new FileError(lineOf(object, 'keys'), `"keys" must be a list: ${EXAMPLE}`)
  return {
    prefix: bytesField(object, 'prefix'),
    clusterId: idField(object, 'cluster'),
    revision: Number(integerField(object, 'revision') ?? Infinity),
  }
}

/** @returns undefined for an object that surrounds or describes the entries @throws FileError */
export function entryOf(object: JsonObject): FileEntry | undefined {
  const { line, parent, fields } = object
  if (parent === 'keys') {
    checkNames(object, ENTRY_FIELDS)
    const key = bytesField(object, 'key')
    const value = bytesField(object, 'value')
    const keyLine = lineOf(object, fields.has('key') ? 'key' : 'key_base64')
    if (!key?.length) throw new FileError(keyLine, '"key" is missing or empty')
    if (value === undefined) throw new FileError(line, '"value" is missing; write "" for an empty value')
    return { line: keyLine, key, value, lease: BigInt.asIntN(64, idField(object, 'lease') ?? 0n) }
  }
  if (parent === 'value') throw new FileError(line, '"value" must be a string; write quotes in it as \\"')
  if (fields.has('key')) return protobufEntryOf(object)
  if (parent === 'header' || ['keys', 'kvs', 'header'].some((name) => fields.has(name))) return undefined
  throw new FileError(line, `expected an export of keys, such as ${EXAMPLE}`)
}

function protobufEntryOf(object: JsonObject): FileEntry {
  const { fields } = object
  const line = lineOf(object, 'key')
  for (const name of ['key', 'value']) {
    const text = fields.get(name) ?? ''
    if (typeof text !== 'string' || text.length % 4 !== 0 || /[^A-Za-z0-9+/=]/.test(text))
      throw notBase64(lineOf(object, name), name)
    if (fields.has(`${name}_base64`))
      throw new FileError(lineOf(object, `${name}_base64`), `"${name}_base64" is valid only in "keys"`)
  }
  const { key, value, lease, modRevision } = keyValueOf(object)
  if (key.length === 0) throw new FileError(line, '"key" is empty')
  // A typed key such as /app/foo is valid base64 by chance. An entry that a server wrote has a revision.
  if (modRevision === 0 && isBinary(key)) throw notBase64(line, 'key')
  return { line, key, value, lease, modRevision }
}

function keyValueOf(object: JsonObject): mvccpb.KeyValue {
  const fields = [...object.fields].filter(([, value]) => typeof value !== 'symbol')
  const decode = (line: number, some: typeof fields): mvccpb.KeyValue =>
    atLine(line, () => mvccpb.KeyValue.fromJson(Object.fromEntries(some) as JsonValue))
  try {
    return decode(object.line, fields)
  } catch (error) {
    // Find the field that the codec rejects, for its line.
    for (const field of fields) decode(lineOf(object, field[0]), [field])
    throw error
  }
}

export function notBase64(line: number, name: string): FileError {
  const advice = `encode it, or use the format ${EXAMPLE}`
  return new FileError(line, `"${name}" looks like text, but this kind of file holds base64: ${advice}`)
}

function checkNames(object: JsonObject, known: readonly string[]): void {
  for (const name of object.fields.keys()) {
    if (!known.includes(name))
      throw new FileError(
        lineOf(object, name),
        `unknown field ${excerpt(name)}; expected ${known.join(', ')}`,
      )
  }
}

function stringField(object: JsonObject, name: string): string | undefined {
  const value = object.fields.get(name)
  if (value === undefined || typeof value === 'string') return value
  throw new FileError(lineOf(object, name), `"${name}" must be a string in double quotes`)
}

function bytesField(object: JsonObject, name: string): Uint8Array | undefined {
  const text = stringField(object, name)
  const encoded = stringField(object, `${name}_base64`)
  if (text === undefined)
    return encoded === undefined
      ? undefined
      : atLine(lineOf(object, `${name}_base64`), () => decodeBase64(encoded))
  if (encoded !== undefined)
    throw new FileError(lineOf(object, name), `give "${name}" or "${name}_base64", not both`)
  if (!text.isWellFormed())
    throw new FileError(lineOf(object, name), `"${name}" is not Unicode text; use "${name}_base64"`)
  return utf8Bytes(text)
}

function idField(object: JsonObject, name: string): bigint | undefined {
  const text = stringField(object, name)
  if (text === undefined) return undefined
  const [, minus, digits] = /^(-?)([\da-f]{1,16})$/i.exec(text) ?? []
  if (digits === undefined) throw new FileError(lineOf(object, name), `"${name}" must be a hexadecimal ID`)
  return BigInt(`0x${digits}`) * (minus ? -1n : 1n)
}

/** Accepts a string too, as the JSON gateway writes it. @throws FileError */
export function integerField(object: JsonObject, name: string): bigint | undefined {
  const value = object.fields.get(name)
  if (value === undefined) return undefined
  const text = value instanceof JsonNumber ? value.text : String(value)
  if (!/^\d{1,20}$/.test(text)) throw new FileError(lineOf(object, name), `"${name}" must be a whole number`)
  return BigInt(text)
}

function atLine<Result>(line: number, parse: () => Result): Result {
  try {
    return parse()
  } catch (error) {
    throw error instanceof JsonError ? new FileError(line, printable(error.message)) : error
  }
}
