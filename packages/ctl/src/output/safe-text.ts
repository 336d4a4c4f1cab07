/** Keys and values for the commands that etcdctl lacks. A pipe gets the same text, because it often ends at a terminal. */
import { quote, textOf } from '@etcd-ts/api'
import { printable } from '@etcd-ts/platform/terminal'
import { hexBytes } from './pairs.ts'

/** The key as it is, or quoted with escapes if it has control characters or is not UTF-8. */
export function keyText(key: Uint8Array, hex: boolean): string {
  const text = textOf(hex ? hexBytes(key) : key)
  return isPlain(text) ? text : quote(key)
}

/** Like `keyText`, but a value may have tabs, several lines, and the direction marks of Arabic and Hebrew. */
export function valueText(value: Uint8Array, hex: boolean): string {
  const text = textOf(hex ? hexBytes(value) : value)
  return isPlain(text.replace(/[\t\n\u061c\u200e\u200f]|\r(?=\n|$)/g, '')) ? text : quote(value)
}

/** `textOf` turns the bytes that are not UTF-8 into lone surrogates. */
function isPlain(text: string): boolean {
  return printable(text) === text && !/\p{Cs}/u.test(text)
}
