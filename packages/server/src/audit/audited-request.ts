import { type AnyCodec, type Field, textOf } from '@etcd-ts/api'

/** Allowlist of audited fields. Everything else is omitted, including values, passwords and tokens. */
const SHOWN: ReadonlySet<string> = new Set([
  'ID',
  'action',
  'alarm',
  'isLearner',
  'key',
  'lease',
  'memberID',
  'name',
  'peerURLs',
  'permType',
  'range_end',
  'revision',
  'role',
  'targetID',
  'user',
  'version',
])

/** Converts a request to its audit form. Ids are hexadecimal, as in `etcdctl`. */
export function auditedRequest(codec: AnyCodec, message: unknown): Record<string, unknown> {
  const shown: Record<string, unknown> = {}
  for (const field of codec.fields) {
    const value = valueOf(field, message as Readonly<Record<string, unknown>>)
    const part = Array.isArray(value) ? value.map((item) => partOf(field, item)) : partOf(field, value)
    if (!isEmpty(part)) shown[field.name] = part
  }
  return shown
}

function valueOf(field: Field, message: Readonly<Record<string, unknown>>): unknown {
  if (!field.oneof) return message[field.property]
  const chosen = message[field.oneof.property] as { case: string; value: unknown } | undefined
  return chosen?.case === field.property ? chosen.value : undefined
}

function partOf(field: Field, value: unknown): unknown {
  if (value === undefined) return undefined
  if (field.kind === 'message') return auditedRequest(field.codec!(), value)
  if (!SHOWN.has(field.name)) return undefined
  if (value instanceof Uint8Array) return textOf(value)
  if (typeof value === 'bigint') return value === 0n ? undefined : BigInt.asUintN(64, value).toString(16)
  const name = Object.entries(field.values ?? {}).find(([, number]) => number === value)
  return name === undefined ? value : name[0]
}

function isEmpty(part: unknown): boolean {
  if (part === undefined || part === '' || part === 0 || part === false) return true
  return typeof part === 'object' && part !== null && Object.values(part).every(isEmpty)
}
