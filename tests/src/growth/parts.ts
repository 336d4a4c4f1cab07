// The parts of a message that can grow, derived from its fields. Encodings are latin1 strings, which concatenate without a copy.
import type { AnyCodec, Field } from '@etcd-ts/api'

export const LEASE_ID = 7

/** A field with one encoded value. */
type Member = readonly [Field, string]

export interface Encoding {
  number(field: Field, value: number): string
  text(field: Field, value: string): string
  message(members: readonly Member[]): string
}

const varint = (n: number): string =>
  n < 128 ? String.fromCharCode(n) : String.fromCharCode((n % 128) | 128) + varint(Math.floor(n / 128))
const isText = ({ kind }: Field): boolean => kind === 'bytes' || kind === 'string'

export const protobuf: Encoding = {
  number: (_, value) => varint(value),
  text: (_, value) => value,
  message: (members) =>
    members.reduce((text, [field, value]) => {
      const head =
        isText(field) || field.codec
          ? varint(field.number * 8 + 2) + varint(value.length)
          : varint(field.number * 8)
      return text + head + value
    }, ''),
}

export const json: Encoding = {
  number: ({ kind }, value) => String(kind === 'bool' ? value !== 0 : value),
  text: ({ kind }, value) => JSON.stringify(kind === 'bytes' ? btoa(value) : value),
  message(members) {
    let text = ''
    const lists = new Map<string, string>()
    for (const [{ name, label }, value] of members) {
      if (label === 'repeated') lists.set(name, lists.has(name) ? `${lists.get(name)},${value}` : value)
      else text += `${text && ','}"${name}":${value}`
    }
    for (const [name, items] of lists) text += `${text && ','}"${name}":[${items}]`
    return `{${text}}`
  },
}

export interface Part {
  readonly name: string
  /** @param next numbers the keys of one request */
  members(count: number, next: () => number): Member[]
}

const UNKNOWN: Field = {
  number: 15,
  name: 'z',
  property: 'z',
  type: 'string',
  kind: 'string',
  label: 'singular',
}
/** Four levels of this many operations, and `STEM_LEVELS` above them, are within the default `--max-txn-ops`. */
const FAN_OUT = 24
const STEM_LEVELS = 24

export const times = <Item>(count: number, item: (i: number) => Item): Item[] =>
  Array.from({ length: count }, (_, i) => item(i))

/** None makes a URL, so a member never gets an address to dial. */
const FILLERS = {
  letters: 'y',
  controls: '\x01',
  'invalid UTF-8': '\xff',
  markup: '<',
  slashes: 'y/',
  digits: '1',
}

export const JSON_VALUES: Readonly<Record<string, (count: number) => string>> = {
  'a number': (n) => '1'.repeat(n),
  'a fraction': (n) => `1.${'0'.repeat(n)}`,
  'a quoted number': (n) => `"${'1'.repeat(n)}"`,
  'a quoted list': (n) => `"[${'1,'.repeat(n)}1]"`,
  'URL-safe base64': (n) => `"${'-_-_'.repeat(n)}"`,
  escapes: (n) => `"${'\\u0041'.repeat(n)}"`,
  spaces: (n) => `${' '.repeat(n)}null`,
  numbers: (n) => `[${times(n, () => '100').join()}]`,
  strings: (n) => `[${times(n, (i) => `"/${(i * 7919) % n}"`).join()}]`,
  names: (n) => `{${times(n, (i) => `"a${i}":1`).join()}}`,
  levels: (n) => '['.repeat(n) + ']'.repeat(n),
}

/** The members of a request that is likely to succeed, with `extra` set too. Puts and ranges name keys that exist. */
export function typical(codec: AnyCodec, encoding: Encoding, id: number, extra?: Field): Member[] {
  const key = (/\.(Put|Range)/.test(codec.name) ? 'k' : 'd') + id.toString(36).padStart(4, '0')
  return codec.fields.flatMap((field): Member[] => {
    const { name } = field
    if (name === 'lease' && (field === extra || codec.name.startsWith('v3')))
      return [[field, encoding.number(field, LEASE_ID)]]
    if (['key', 'name', 'user', 'role'].includes(name)) return [[field, encoding.text(field, key)]]
    return field === extra
      ? [[field, isText(field) ? encoding.text(field, `${key}!`) : encoding.number(field, 1)]]
      : []
  })
}

type Item = readonly [name: string, encode: (id: number) => string]

/** The small values of a field: for a message, an empty one and one for each of its fields. */
function itemsOf(field: Field, encoding: Encoding, outer: readonly AnyCodec[]): Item[] {
  const codec = field.codec?.()
  if (codec === undefined)
    return [[field.name, () => (isText(field) ? encoding.text(field, '\xff') : encoding.number(field, 1))]]
  const empty: Item = [field.name, () => encoding.message([])]
  if (outer.includes(codec)) return [empty]
  const filled = codec.fields.flatMap((inner) =>
    itemsOf(inner, encoding, [...outer, codec]).map(([name, encode]): Item => [
      `${field.name}.${name}`,
      (id) => encoding.message(inner.codec ? [[inner, encode(id)]] : typical(codec, encoding, id, inner)),
    ]),
  )
  return [empty, ...filled]
}

type Layout = (members: Member[]) => Member[]

/** The ways to arrange many members: in a row and, if the message can contain itself, on many levels. */
function layoutsOf(codec: AnyCodec, encoding: Encoding): Record<string, Layout> {
  const row: Layout = (members) => members
  const [cycle] = codec.fields.flatMap((outer) =>
    (outer.codec?.().fields ?? [])
      .filter((inner) => inner.codec?.() === codec)
      .map((inner) => ({ outer, inner })),
  )
  if (cycle === undefined) return { row }
  const nest = (members: Member[]): Member => [
    cycle.outer,
    encoding.message([[cycle.inner, encoding.message(members)]]),
  ]
  const crown = (members: Member[]): Member =>
    members.length <= FAN_OUT
      ? nest(members)
      : crown(
          times(Math.ceil(members.length / FAN_OUT), (i) =>
            nest(members.slice(i * FAN_OUT, (i + 1) * FAN_OUT)),
          ),
        )
  return {
    row,
    tree: (members) => [times(STEM_LEVELS, () => 0).reduce((inner) => nest([inner]), crown(members))],
    chain: (members) => members.reduce<Member[]>((inner, member) => [nest([member, ...inner])], []),
  }
}

export function partsOf(codec: AnyCodec, encoding: Encoding, outer: readonly AnyCodec[] = []): Part[] {
  if (outer.includes(codec)) return []
  const path = [...outer, codec]
  const layouts = Object.entries(
    outer.length === 0 ? layoutsOf(codec, encoding) : { row: (members: Member[]) => members },
  )
  return [...codec.fields, UNKNOWN].flatMap((field) => {
    const one = (name: string, value: (count: number, next: () => number) => string): Part => ({
      name: field.name + name,
      members: (count, next) => [[field, value(count, next)]],
    })
    const repeated = itemsOf(field, encoding, path).flatMap(([name, encode]) =>
      layouts.map(([layout, arrange]): Part => ({
        name: `${name} in a ${layout}`,
        members: (count, next) => arrange(times(count, () => [field, encode(next())])),
      })),
    )
    const inner = field.codec?.()
    if (inner !== undefined) {
      const nested = partsOf(inner, encoding, path).map((part) =>
        one(`/${part.name}`, (count, next) =>
          encoding.message([...typical(inner, encoding, next()), ...part.members(count, next)]),
        ),
      )
      return [...repeated, ...nested]
    }
    const texts = Object.entries(isText(field) ? FILLERS : {}).map(([name, filler]) =>
      one(` of ${name}`, (count) => encoding.text(field, filler.repeat(count))),
    )
    const values = Object.entries(encoding === json ? JSON_VALUES : {}).map(([name, value]) =>
      one(` as ${name}`, value),
    )
    return [...repeated, ...texts, ...values]
  })
}
