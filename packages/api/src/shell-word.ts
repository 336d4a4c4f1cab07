import { bytesOf } from '@etcd-ts/api'

/** A text as one word of a command line, for sh where that can write it, else for bash and zsh. */
export function shellWord(text: string): string {
  if (/^[\w@%+=:,./-]+$/.test(text)) return text
  if (/^[^\p{C}]*$/u.test(text)) return `'${text.replaceAll("'", String.raw`'\''`)}'`
  return `$'${Array.from(bytesOf(text), escapedByte).join('')}'`
}

function escapedByte(byte: number): string {
  const character = String.fromCharCode(byte)
  if (/[\w @%+=:,./-]/.test(character)) return character
  return `\\x${byte.toString(16).padStart(2, '0')}`
}
