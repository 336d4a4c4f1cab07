/**
 * Writes a protobuf message as an indented tree. The notation is YAML's, so the editor can highlight, fold, search and
 * compare it:
 *
 *     1: "ada"
 *     2:
 *       1: 150
 *       4: 0xff00fe
 */
import { type Field, fieldsOf, integerOf, readableText } from './fields.ts'

/** What is known about the fields of a message, by number. The other fields are shown with their numbers. */
export type Schema = Readonly<Record<number, KnownField>>

export interface KnownField {
  readonly name: string
  readonly fields?: Schema
  /** Writes a nested message on one line. @returns undefined if it is malformed */
  readonly inline?: (content: Uint8Array) => string | undefined
}

/** Messages that are nested deeper are shown as bytes. */
export const DEPTH_MAX = 32
export const LINES_MAX = 20_000
const BYTES_SHOWN = 64

export interface FieldTree {
  readonly text: string
  /** Whether the text ends early, after `LINES_MAX` lines. */
  readonly isCut: boolean
}

/** @returns undefined if the bytes are not a message */
export function fieldTree(message: Uint8Array, schema: Schema = {}): FieldTree | undefined {
  const fields = fieldsOf(message)
  if (fields === undefined || fields.length === 0) return undefined
  const lines: string[] = []
  for (const line of linesOf(fields, schema, 0)) {
    if (lines.length === LINES_MAX) return { text: lines.join('\n'), isCut: true }
    lines.push(line)
  }
  return { text: lines.join('\n'), isCut: false }
}

function* linesOf(fields: readonly Field[], schema: Schema, depth: number): Generator<string> {
  const indent = '  '.repeat(depth)
  for (const field of fields) {
    const { number, type, content } = field
    const known = schema[number]
    // Kubernetes writes the fields that are not set, too.
    if (known !== undefined && content.length === 0) continue
    const label = `${indent}${known?.name ?? number}:`
    const inline = type === 'bytes' ? known?.inline?.(content) : numberText(field)
    if (inline !== undefined) {
      yield `${label} ${inline}`
      continue
    }
    const text = readableText(content)
    // A message can be readable by chance. Then it nearly always starts with field 1, whose tag is a line feed.
    const mayBeMessage = depth < DEPTH_MAX && (text === undefined || /^\n./s.test(text))
    const inner = mayBeMessage ? fieldsOf(content) : undefined
    if (inner !== undefined) {
      yield label
      yield* linesOf(inner, known?.fields ?? {}, depth + 1)
    } else if (text === undefined) yield `${label} ${bytesText(content)}`
    else if (/^\S.*\n./.test(text) && !text.includes('\r')) {
      yield `${label} |`
      for (const line of text.replace(/\n$/, '').split('\n', LINES_MAX)) yield `${indent}  ${line}`
    } else yield `${label} ${JSON.stringify(text)}`
  }
}

/** Only the schema says whether a field of fixed size is an integer or a floating-point number, so both are shown. */
function numberText(field: Field): string {
  const { type, content } = field
  if (type === 'varint') return String(integerOf(field))
  const view = new DataView(content.buffer, content.byteOffset, content.length)
  return type === 'fixed64'
    ? `${view.getBigUint64(0, true)} # double: ${view.getFloat64(0, true)}`
    : `${view.getUint32(0, true)} # float: ${Number(view.getFloat32(0, true).toPrecision(7))}`
}

function bytesText(bytes: Uint8Array): string {
  const digits = Array.from(bytes.subarray(0, BYTES_SHOWN), (byte) => byte.toString(16).padStart(2, '0'))
  return `0x${digits.join('')}${bytes.length > BYTES_SHOWN ? `… # ${bytes.length} B` : ''}`
}
