/** Converts values to and from the text that the editor shows. */
import { bytesOf, textOf } from '@etcd-ts/api'

export const formats = ['text', 'json', 'yaml', 'hex'] as const
export type Format = (typeof formats)[number]

/** Larger values are not parsed to detect JSON, since they are unlikely to be edited by hand. */
const CHECKED_MAX = 1_000_000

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

/** The inverse of `shownAs`. @throws HexError */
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

/** A hex dump with an ASCII column, which reveals strings such as the names in a protobuf message. */
export function dumpOf(value: Uint8Array): string {
  const letters = (line: Uint8Array): string => String.fromCharCode(...line).replaceAll(/[^ -~]/g, '.')
  return linesOf(value)
    .map((line) => `${hexOf(line).padEnd(BYTES_A_LINE * 3)} ${letters(line)}`)
    .join('\n')
}

/** The byte offset of a line of the hex dump. @param line starts at 1 */
export function offsetOf(line: number): string {
  return ((line - 1) * BYTES_A_LINE).toString(16).padStart(4, '0')
}

export class HexError extends Error {
  override readonly name = 'HexError'
  /** The offending character. */
  readonly found: string

  constructor(found: string) {
    super(`${JSON.stringify(found)} is not a hexadecimal byte`)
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
