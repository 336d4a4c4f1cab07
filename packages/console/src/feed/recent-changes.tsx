import { useEffect, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { Icon } from '../parts/icon.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { addressOf } from '../route/route.ts'
import { ago } from '../words/amounts.ts'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import type { KeyEvent } from './feed.ts'
import { live, liveFailure } from './live.ts'

const SHOWN = 15
const PERIOD_MS = 5_000

/** A live list of the latest events under the prefix `start`, which the user can filter and pause. */
export function RecentChanges({ start = '' }: { readonly start?: string }): VNode {
  const [part, setPart] = useState('')
  const newest = useChanges(start, part)
  const [stopped, setStopped] = useState<readonly KeyEvent[] | undefined>(undefined)
  const changes = stopped ?? newest
  const label = stopped ? words.resumeUpdates : words.pauseUpdates
  const nowMs = useNow()
  if (liveFailure.value !== undefined) return <p class="failure">{failureText(liveFailure.value)}</p>
  if (changes.length === 0 && part === '') return <p class="aside">{words.nothingNew}</p>
  const filter = (text: string): void => {
    setPart(text)
    setStopped(undefined)
  }
  return (
    <>
      <div class="change-filter">
        <input
          class="code-input"
          type="search"
          value={part}
          placeholder={words.keyContains}
          aria-label={words.keyContains}
          autocomplete="off"
          spellcheck={false}
          onInput={({ currentTarget }) => filter(currentTarget.value)}
        />
        <button
          type="button"
          class="icon-only"
          aria-pressed={stopped !== undefined}
          title={label}
          aria-label={label}
          onClick={() => setStopped(stopped ? undefined : newest)}
        >
          <Icon name={stopped ? 'play' : 'pause'} />
        </button>
      </div>
      {changes.length === 0 && <p class="aside">{words.nothingNew}</p>}
      <ol class="changes">
        {changes.map((change) => (
          <li key={`${change.revision} ${change.key}`}>
            <ChangeLine change={change} nowMs={nowMs} />
          </li>
        ))}
      </ol>
    </>
  )
}

/** Keeps its own list of events whose key contains `part`, so that writes to other keys cannot evict them. */
function useChanges(start: string, part: string): readonly KeyEvent[] {
  const feed = live.value?.feed
  const [changes, setChanges] = useState<readonly KeyEvent[]>([])
  useEffect(() => {
    if (feed === undefined) return undefined
    const isMeant = ({ key }: KeyEvent): boolean => key.startsWith(start) && key.includes(part)
    setChanges(feed.newest.peek().filter(isMeant).slice(0, SHOWN))
    return feed.listen((all) => {
      const next = all.filter(isMeant).slice(-SHOWN).toReversed()
      if (next.length > 0) setChanges((before) => [...next, ...before].slice(0, SHOWN))
    })
  }, [feed, start, part])
  return changes
}

function ChangeLine({ change, nowMs }: { readonly change: KeyEvent; readonly nowMs: number }): VNode {
  const { key, revision, type, atMs } = change
  // For a deletion, link to the last value before it.
  const at = type === 'deleted' ? revision - 1 : revision
  return (
    <a class="change" href={addressOf({ page: 'keys', key, revision: at })}>
      <span class={`change-type ${type}`}>{words.changeTypes[type]}</span>
      <PlainText text={key} />
      <span class="aside">
        {atMs === undefined ? words.atRevision(revision) : ago(Math.max(0, nowMs - atMs) / 1000)}
      </span>
    </a>
  )
}

/** The current time, updated often enough for relative timestamps. */
function useNow(): number {
  const [nowMs, setNow] = useState(Date.now())
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), PERIOD_MS)
    return () => clearInterval(timer)
  }, [])
  return nowMs
}
