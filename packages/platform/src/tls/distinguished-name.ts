import { isUtf8 } from 'node:buffer'
import { DerReader, type DerValue, Tag } from './der.ts'

export interface DistinguishedName {
  /** The DER encoding in hexadecimal. Names are compared by this alone. */
  readonly id: string
  /** For example `O=etcd,CN=web`. */
  readonly text: string
  /** The last CN attribute; empty if there is none. */
  readonly commonName: string
}

const labels: Readonly<Record<string, string>> = {
  '1.2.840.113549.1.9.1': 'emailAddress',
  '2.5.4.3': 'CN',
  '2.5.4.6': 'C',
  '2.5.4.7': 'L',
  '2.5.4.8': 'ST',
  '2.5.4.10': 'O',
  '2.5.4.11': 'OU',
}

export function readName(reader: DerReader): DistinguishedName {
  const { content } = reader.read(Tag.Sequence)
  const attributes = new DerReader(content).each((name) => name.enter(Tag.Set).each(readAttribute)).flat()
  return {
    id: content.toString('hex'),
    text: attributes.map(({ label, value }) => `${label}=${value}`).join(),
    commonName: attributes.findLast(({ label }) => label === 'CN')?.value ?? '',
  }
}

function readAttribute(reader: DerReader): { label: string; value: string } {
  const attribute = reader.enter()
  const id = attribute.objectId()
  const label = labels[id] ?? id
  const value = textOf(attribute.read())
  if (value === undefined) throw new Error(`${label} is not a valid string of its type`)
  return { label, value }
}

const UTF8_STRING = 0x0c
const BMP_STRING = 0x1e
/** The valid characters of the single-byte string types: NumericString, PrintableString, T61String and IA5String. */
const alphabets: Readonly<Record<number, RegExp>> = {
  0x12: /^[\d ]*$/,
  0x13: /^[a-z\d '()+,\-./:=?*&]*$/i,
  0x14: /^/,
  0x16: /^\p{ASCII}*$/u,
}

function textOf({ tag, content }: DerValue): string | undefined {
  if (tag === UTF8_STRING) return isUtf8(content) ? content.toString() : undefined
  if (tag === BMP_STRING && content.length % 2 === 0) {
    const text = Buffer.from(content).swap16().toString('utf16le')
    return /[\ud800-\udfff\ufdd0-\ufdef\ufffe\uffff]/.test(text) ? undefined : text
  }
  const text = content.toString('latin1')
  return alphabets[tag]?.test(text) === true ? text : undefined
}
