import type { VNode } from 'preact'
import { words } from '../words/words.ts'

/** How far something is that takes a while, and a way to stop it. */
export function Progress({
  text,
  done,
  total,
  onStop,
}: {
  readonly text: string
  readonly done: number
  /** Undefined as long as nobody knows it. */
  readonly total: number | undefined
  readonly onStop: () => void
}): VNode {
  return (
    <div class="progress">
      <progress aria-label={text} value={total === undefined ? undefined : done} max={total || 1} />
      <button type="button" onClick={onStop}>
        {words.stop}
      </button>
      <span class="aside">{text}</span>
    </div>
  )
}
