import type { VNode } from 'preact'
import { ago } from '../words/amounts.ts'
import { language } from '../words/words.ts'
import { useNow } from './now.ts'

const dates = new Intl.DateTimeFormat(language, { dateStyle: 'medium', timeStyle: 'medium' })

/** A time in the browser's time zone, and its age unless it lies ahead. */
export function Time({ at }: { readonly at: Date }): VNode {
  const ageMs = useNow() - at.getTime()
  return (
    <time dateTime={at.toISOString()} title={at.toISOString()}>
      {dates.format(at)} {ageMs >= 0 && <span class="aside">{ago(ageMs / 1000)}</span>}
    </time>
  )
}
