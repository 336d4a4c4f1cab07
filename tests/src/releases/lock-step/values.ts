// Copies, compares and prints the plain data that goes into a core and comes out of it.
import { raftpb } from '@etcd-ts/api'
import type { Entry, Message } from './core.ts'

type Fields = Record<string, unknown>

const typeNames = new Map<number, string>(
  Object.entries(raftpb.MessageType).map(([name, type]) => [type, name]),
)

export const nameOf = ({ type }: Message): string => typeNames.get(type)!
const isObject = (value: unknown): value is Fields => typeof value === 'object' && value !== null
const isMessage = (value: unknown): value is Message => isObject(value) && 'logTerm' in value
const isEntry = (value: unknown): value is Entry => isObject(value) && 'data' in value && 'term' in value

export function copy<T>(value: T): T {
  if (!isObject(value)) return value
  if (Array.isArray(value)) return value.map(copy) as T
  if (value instanceof Uint8Array) return new Uint8Array(value) as T
  if (isMessage(value)) return copyMessage(value) as T
  if (isEntry(value)) return copyEntry(value) as T
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, copy(field)])) as T
}

// Most inputs are messages and entries, for which literals are several times faster.
function copyMessage(message: Message): Message {
  const { type, to, from, term, logTerm, index, commit, reject, rejectHint, vote } = message
  const [entries, snapshot, context] = [
    message.entries.map(copyEntry),
    copy(message.snapshot),
    copy(message.context),
  ]
  // prettier-ignore
  return { type, to, from, term, logTerm, index, entries, commit, snapshot, reject, rejectHint, context, vote, responses: [] }
}

function copyEntry({ type, term, index, data }: Entry): Entry {
  return { type, term, index, data: data && new Uint8Array(data) }
}

/** Returns the path to the first difference. It has no positions, so that seeds can be grouped by it. */
export function difference(expected: unknown, actual: unknown): string | undefined {
  if (expected === actual) return undefined
  if (actual === undefined) return ' is missing'
  if (expected === undefined) return ' is extra'
  if (!isObject(expected) || !isObject(actual)) return ' differs'
  if (Array.isArray(expected)) {
    if (!Array.isArray(actual)) return ' differs'
    for (let at = 0; at < expected.length || at < actual.length; at++) {
      const path = difference(expected[at], actual[at])
      if (path === undefined) continue
      const item: unknown = expected[at] ?? actual[at]
      return `[${isMessage(item) ? nameOf(item) : ''}]${path}`
    }
  } else if (expected instanceof Uint8Array) {
    if (!(actual instanceof Uint8Array) || Buffer.compare(expected, actual) !== 0) return ' differs'
  } else {
    for (const key in expected) {
      const path = expected[key] === actual[key] ? undefined : difference(expected[key], actual[key])
      if (path !== undefined) return `.${key}${path}`
    }
  }
  return undefined
}

/** An entry is `INDEX/TERM:BYTES`. Fields that are zero or empty are left out. */
export function describe(value: unknown): string {
  if (!isObject(value)) return String(value)
  if (Array.isArray(value)) return `[${value.map(describe).join(', ')}]`
  if (value instanceof Uint8Array) {
    const bytes = Buffer.from(value)
    return bytes.length > 8 ? JSON.stringify(bytes.toString('latin1')) : `0x${bytes.toString('hex')}`
  }
  if (isEntry(value)) return `${value.index}/${value.term}:${describePayload(value)}`
  if (!isMessage(value)) return `{${describeFields(value)}}`
  return `${nameOf(value)} ${value.from}>${value.to} ${describeFields({ ...value, type: 0, from: 0, to: 0 })}`
}

function describePayload({ type, data }: Entry): string {
  if (type === raftpb.EntryType.EntryNormal || data === undefined) return String(data?.length ?? '-')
  const change = raftpb.ConfChange.decode(data)
  return `${['add', 'remove', 'update', 'learner'][change.type]}(${change.nodeId})`
}

function describeFields(fields: Fields): string {
  return Object.entries(fields)
    .filter(([, value]) => (Array.isArray(value) ? value.length > 0 : Boolean(value)))
    .map(([key, value]) => `${key}=${describe(value)}`)
    .join(' ')
}
