import { type AnyCodec, type Field, fieldValue, textOf } from '@etcd-ts/api'
import { type Recursion, type Task, inSteps, resultOf, runToCompletion } from '@etcd-ts/platform'
import { JsonText } from './audit-file.ts'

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
  'wanted',
])

const PARTS_PER_STEP = 8192

/** Converts a request to its audit form. Ids are hexadecimal, as in `etcdctl`. */
export function auditedRequest(codec: AnyCodec, message: unknown): JsonText {
  return runToCompletion(auditedRequestInSteps(codec, message))
}

export function* auditedRequestInSteps(codec: AnyCodec, message: unknown): Task<JsonText> {
  const parts: string[] = []
  yield* inSteps(addMessage(parts, codec, message))
  let text = ''
  for (let at = 0; at < parts.length; at += PARTS_PER_STEP) {
    text += parts.slice(at, at + PARTS_PER_STEP).join('')
    yield
  }
  return new JsonText(text)
}

/** Appends a message as JSON, without the fields that show nothing. @returns whether any field is left */
function* addMessage(parts: string[], codec: AnyCodec, message: unknown): Recursion<boolean> {
  const start = parts.length
  for (const field of codec.fields) {
    const value = field.codec !== undefined || SHOWN.has(field.name) ? fieldValue(field, message) : undefined
    if (value === undefined) continue
    const before = parts.length
    const isList = Array.isArray(value)
    const items: unknown[] = isList ? value : [value]
    let isShown = false
    parts.push(before === start ? '{"' : ',"', field.name, isList ? '":[' : '":')
    for (let i = 0; i < items.length; i++) {
      if (i > 0) parts.push(',')
      if (field.codec === undefined) {
        const scalar = scalarOf(field, items[i])
        parts.push(JSON.stringify(scalar))
        if (scalar) isShown = true
      } else if (yield* resultOf(addMessage(parts, field.codec(), items[i]))) isShown = true
    }
    if (isList) parts.push(']')
    if (!isShown) parts.length = before
  }
  const hasFields = parts.length > start
  parts.push(hasFields ? '}' : '{}')
  return hasFields
}

function scalarOf(field: Field, value: unknown): unknown {
  if (value instanceof Uint8Array) return textOf(value)
  if (typeof value === 'bigint') return value === 0n ? '' : BigInt.asUintN(64, value).toString(16)
  const name = Object.entries(field.values ?? {}).find(([, number]) => number === value)
  return name === undefined ? value : name[0]
}
