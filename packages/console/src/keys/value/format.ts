/** Values as one reads and writes them. */
import { bytesOf, textOf } from '@etcd-ts/api'

export const formats = ['text', 'json', 'yaml', 'hex'] as const
export type Format = (typeof formats)[number]

/** Larger values are looked at as text: whatever they are, nobody edits them by hand. */
const CHECKED_MAX = 1_000_000

/** The format that a value is most likely in. */
export function formatOf(key: string, value: Uint8Array): Format {
  const text = textOf(value)
  if (!text.isWellFormed() || text.includes('\0')) return 'hex'
  if (/^\s*[{[]/.test(text) && value.length <= CHECKED_MAX && isJson(text)) return 'json'
  if (/\.ya?ml$/i.test(key) || /^(?:---\n|[\w-]+:(?: .*)?\n(?:\s*[\w-]+:|\s*- ))/.test(text)) return 'yaml'
  return 'text'
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

export function shownAs(format: Format, value: Uint8Array): string {
  return format === 'hex' ? hexOf(value) : textOf(value)
}

/** What was written in that format. @throws HexError */
export function writtenAs(format: Format, text: string): Uint8Array {
  return format === 'hex' ? bytesOfHex(text) : bytesOf(text)
}

const BYTES_A_LINE = 16

function linesOf(value: Uint8Array): Uint8Array[] {
  const lines: Uint8Array[] = []
  for (let at = 0; at < value.length; at += BYTES_A_LINE) lines.push(value.subarray(at, at + BYTES_A_LINE))
  return lines
}

function hexOf(value: Uint8Array): string {
  const pairs = (line: Uint8Array): string[] => Array.from(line, (byte) => byte.toString(16).padStart(2, '0'))
  return linesOf(value)
    .map((line) => pairs(line).join(' '))
    .join('\n')
}

/** Bytes to look at: in hexadecimal, and beside them the letters that are among them, such as the names in a protobuf message. */
export function dumpOf(value: Uint8Array): string {
  const letters = (line: Uint8Array): string => String.fromCharCode(...line).replaceAll(/[^ -~]/g, '.')
  return linesOf(value)
    .map((line) => `${hexOf(line).padEnd(BYTES_A_LINE * 3)} ${letters(line)}`)
    .join('\n')
}

/** Where a line of bytes begins. @param line the first one is 1 */
export function offsetOf(line: number): string {
  return ((line - 1) * BYTES_A_LINE).toString(16).padStart(4, '0')
}

/** A text that should be bytes in hexadecimal. */
export class HexError extends Error {
  override readonly name = 'HexError'
  /** What is none. */
  readonly found: string

  constructor(found: string) {
    super(`${JSON.stringify(found)} is no byte in hexadecimal`)
    this.found = found
  }
}

function bytesOfHex(text: string): Uint8Array {
  const digits = text.replace(/\s+/g, '')
  const [wrong] = /[^\da-f]/i.exec(digits) ?? []
  if (wrong !== undefined) throw new HexError(wrong)
  if (digits.length % 2 === 1) throw new HexError(digits.at(-1)!)
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16))
}
