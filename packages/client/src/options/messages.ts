/**
 * Checks the protobuf messages that an application passes to the low-level client. The encoder skips what it does not
 * know, so a misspelt `compare` would make a transaction unconditional.
 */
import { type AnyCodec, editDistance, type Field } from '@etcd-ts/api'
import { describe, isRecord } from './kinds.ts'

type MessageType = Pick<AnyCodec, 'name' | 'fields'>

/** The words of `Etcd` and of etcdctl, with the fields that they stand for. */
const FIELDS_MEANT: ReadonlyMap<string, string> = new Map([
  ['if', 'compare'],
  ['then', 'success'],
  ['do', 'success'],
  ['else', 'failure'],
  ['prefix', 'rangeEnd'],
  ['rev', 'revision'],
  ['from', 'startRevision'],
  ['previous', 'prevKv'],
  ['keepLease', 'ignoreLease'],
  ['ttl', 'lease'],
])

/**
 * Messages are often spread into each other, such as a key-value pair into a put. So an unknown word is rejected only
 * if it stands for a field that is missing.
 *
 * @throws TypeError that names the field
 */
export function checkMessage(type: MessageType, message: unknown): void {
  if (!isRecord(message)) throw new TypeError(`${type.name} must be an object, not ${describe(message)}`)
  for (const word in message) {
    const value = message[word]
    if (value === undefined || value === null) continue
    const field = type.fields.find((field) => propertyOf(field) === word)
    if (field === undefined) checkUnknown(type, word, message)
    else if (field.oneof === undefined) checkField(field, value)
    else checkChoice(type, word, value)
  }
}

interface Choice {
  readonly case?: string
  readonly value?: unknown
}

function checkChoice(type: MessageType, property: string, choice: Choice): void {
  if (isRecord(choice) && Object.values(choice).every((part) => part === undefined)) return
  const cases = type.fields.filter(({ oneof }) => oneof?.property === property)
  const chosen = cases.find((field) => field.property === choice.case)
  if (chosen !== undefined) return checkField(chosen, choice.value)
  const names = cases.map((field) => field.property).join(', ')
  throw new TypeError(`"${property}" in ${type.name} must be { case, value }, where case is one of ${names}`)
}

function checkField({ codec, label, kind, property }: Field, value: unknown): void {
  // Letters would be encoded as zeros, which turns the range from 'a' to 'b' into that of all keys.
  if (kind === 'bytes' && typeof value === 'string' && value !== '')
    throw new TypeError(
      `"${property}" must be a Uint8Array, not a string; use TextEncoder, or the class Etcd`,
    )
  if (codec === undefined || label === 'map') return
  if (label !== 'repeated') return checkMessage(codec(), value)
  if (!Array.isArray(value))
    throw new TypeError(`expected an array of ${codec().name}, not ${describe(value)}`)
  for (const element of value) checkMessage(codec(), element)
}

function checkUnknown(type: MessageType, word: string, message: Readonly<Record<string, unknown>>): void {
  // False is the default of every field that it could stand for.
  if (message[word] === false) return
  const plain = word.toLowerCase().replaceAll('_', '')
  const meant = type.fields.find((field) => {
    if (message[propertyOf(field)] !== undefined) return false
    const name = field.property.toLowerCase()
    return field.property === FIELDS_MEANT.get(word) || editDistance(plain, name) <= (name.length > 4 ? 1 : 0)
  })
  if (meant === undefined) return
  const { oneof, property } = meant
  const right = oneof === undefined ? `"${property}"` : `${oneof.property}: { case: '${property}', value }`
  throw new TypeError(`unknown "${word}" in ${type.name}; did you mean ${right}?`)
}

function propertyOf({ oneof, property }: Field): string {
  return oneof?.property ?? property
}
