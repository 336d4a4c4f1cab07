import type { VNode } from 'preact'
import type { Key, Keys } from '@etcd-ts/client/web'
import { PlainText } from '../parts/plain-text.tsx'
import { words } from '../words/words.ts'
import { namedKeys } from '../rights/named-keys.ts'

/** Which keys are meant: `/app/…` are all that begin so. */
export function keysLabel(keys: Key | Keys): string {
  const named = namedKeys(keys)
  switch (named.are) {
    case 'all':
      return words.allKeys
    case 'one':
      return named.text
    case 'prefix':
      return `${named.text}…`
    case 'range':
      return `${named.from} – ${named.to ?? ''}`
  }
}

export function KeysText({ keys }: { readonly keys: Key | Keys }): VNode {
  const label = keysLabel(keys)
  return <span class="keys">{label === words.allKeys ? label : <PlainText text={label} />}</span>
}
