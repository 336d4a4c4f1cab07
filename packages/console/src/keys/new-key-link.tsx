import type { VNode } from 'preact'
import { Icon } from '../parts/icon.tsx'
import { useShortcut } from '../parts/shortcuts.ts'
import { go } from '../route/location.ts'
import { addressOf, type KeysRoute } from '../route/route.ts'
import { words } from '../words/words.ts'

export function NewKeyLink({ to }: { readonly to: KeysRoute }): VNode {
  useShortcut('n', words.newKey, () => go(to))
  return (
    <a class="button icon-only" href={addressOf(to)} title={words.newKey} aria-label={words.newKey}>
      <Icon name="add" />
    </a>
  )
}
