import { bytesOf } from './byte-text.ts'

/**
 * A text as one word of a command line, for sh where that can write it, else for bash and zsh.
 *
 * @throws RangeError if it has a NUL byte, at which the shell would cut the word short
 */
export function shellWord(text: string): string {
  if (text.includes('\0')) throw new RangeError('an argument cannot contain a NUL byte')
  // zsh expands a word that begins with `=`.
  if (/^(?!=)[\w@%+=:,./-]+$/.test(text)) return text
  if (/^[^\p{C}]*$/u.test(text)) return `'${text.replaceAll("'", String.raw`'\''`)}'`
  return `$'${Array.from(bytesOf(text), escapedByte).join('')}'`
}

function escapedByte(byte: number): string {
  const character = String.fromCharCode(byte)
  if (/[\w @%+=:,./-]/.test(character)) return character
  return `\\x${byte.toString(16).padStart(2, '0')}`
}
