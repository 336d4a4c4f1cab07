import { textOf } from '@etcd-ts/api'
import { everything, type Key, type Keys, prefix, range } from '@etcd-ts/client/web'

/** A key range in the form that users enter and read. */
export type NamedKeys =
  | { readonly are: 'all' }
  | { readonly are: 'one' | 'prefix'; readonly text: string }
  | { readonly are: 'range'; readonly from: string; readonly to: string | undefined }

export function namedKeys(keys: Key | Keys): NamedKeys {
  if (typeof keys === 'string') return { are: 'one', text: keys }
  if (keys instanceof Uint8Array) return { are: 'one', text: textOf(keys) }
  const [from, to] = [textOf(keys.from), keys.to && textOf(keys.to)]
  if (to === undefined && (from === '' || from === '\0')) return { are: 'all' }
  if (to === `${from}\0`) return { are: 'one', text: from }
  const end = prefix(keys.from).to
  return to !== undefined && end !== undefined && textOf(end) === to
    ? { are: 'prefix', text: from }
    : { are: 'range', from, to }
}

/** The inverse of `namedKeys`. */
export function keysOf(named: NamedKeys): Key | Keys {
  switch (named.are) {
    case 'all':
      return everything
    case 'one':
      return named.text
    case 'prefix':
      return prefix(named.text)
    case 'range':
      return range(named.from, named.to)
  }
}
