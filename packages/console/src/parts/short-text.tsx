import type { VNode } from 'preact'
import { PlainText } from './plain-text.tsx'

/** The longest name of a Kubernetes object. */
const LENGTH_MAX = 253

/** Like `PlainText`, for text of any length: only its start is shown. */
export function ShortText({ text }: { readonly text: string }): VNode {
  if (text.length <= LENGTH_MAX) return <PlainText text={text} />
  // Do not leave half of a surrogate pair.
  return <PlainText text={`${text.slice(0, LENGTH_MAX).replace(/[\ud800-\udbff]$/, '')}…`} />
}
