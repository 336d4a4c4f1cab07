import type { VNode } from 'preact'
import { segmentsOf } from './hidden-characters.ts'

/** Renders untrusted text, such as a key, with bidi isolation and with invisible characters escaped. */
export function PlainText({ text }: { readonly text: string }): VNode {
  return (
    <bdi class="plain-text">
      {segmentsOf(text).map(({ text, isHidden }) => (isHidden ? <span class="escape">{text}</span> : text))}
    </bdi>
  )
}
