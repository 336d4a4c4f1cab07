import type { VNode } from 'preact'
import { words } from '../words/words.ts'

export function Progress({
  text,
  done,
  total,
  onStop,
}: {
  readonly text: string
  readonly done: number
  /** Undefined while the total is unknown. */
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
