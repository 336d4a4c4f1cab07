/**
 * Writes messages like Go's encoding/json: with the declared field names, without zero values, bytes in base64, 64-bit
 * numbers and enums as numbers, and the members of a oneof inside two objects (`"Response":{"ResponseRange":{..}}`).
 */
import type { AnyCodec, Field } from '@etcd-ts/api'

type Message = Readonly<Record<string, unknown>>

/** Overrides the JSON of a field's value. Returns undefined to keep the default encoding. */
export type Replace = (field: Field, value: unknown) => string | undefined

export function messageJson(codec: AnyCodec, message: object, replace?: Replace): string {
  const members: string[] = []
  for (const field of codec.fields) {
    const value = memberOf(field, message as Message)
    if (isZero(value)) continue
    const shown = Array.isArray(value)
      ? `[${value.map((item) => valueJson(field, item, replace)).join(',')}]`
      : valueJson(field, value, replace)
    if (field.oneof) members.push(`"${goName(field.oneof.name)}":{"${goName(field.name)}":${shown}}`)
    else members.push(`"${field.name}":${shown}`)
  }
  return `{${members.join(',')}}`
}

function memberOf(field: Field, message: Message): unknown {
  if (!field.oneof) return message[field.property]
  const chosen = message[field.oneof.property] as { case: string; value: unknown } | undefined
  return chosen?.case === field.property ? chosen.value : undefined
}

function isZero(value: unknown): boolean {
  if (value === undefined || value === 0 || value === 0n || value === false || value === '') return true
  return (Array.isArray(value) || value instanceof Uint8Array) && value.length === 0
}

function valueJson(field: Field, value: unknown, replace: Replace | undefined): string {
  const replaced = replace?.(field, value)
  if (replaced !== undefined) return replaced
  if (field.kind === 'message') return messageJson(field.codec!(), value as object, replace)
  if (value instanceof Uint8Array) return `"${base64(value)}"`
  return typeof value === 'string' ? textJson(value) : String(value)
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('base64')
}

function goName(name: string): string {
  return name.replace(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase())
}

/** Writes a string as JSON. Like Go's encoder, it also escapes HTML. */
export function textJson(text: string): string {
  return JSON.stringify(text).replace(/[<>&\u2028\u2029]/g, (letter) => {
    return `\\u${letter.charCodeAt(0).toString(16).padStart(4, '0')}`
  })
}
