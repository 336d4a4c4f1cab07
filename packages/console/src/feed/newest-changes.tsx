import { useEffect, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { Icon } from '../parts/icon.tsx'
import { PlainText } from '../parts/plain-text.tsx'
import { addressOf } from '../route/route.ts'
import { ago } from '../words/amounts.ts'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import type { Happened } from './feed.ts'
import { live, liveFailure } from './live.ts'

const SHOWN = 15
const PERIOD_MS = 5_000

/** What has happened last to the keys that begin with `start`, as it happens, until somebody stops the list to read it. */
export function NewestChanges({ start = '' }: { readonly start?: string }): VNode {
  const [part, setPart] = useState('')
  const newest = useChanges(start, part)
  const [stopped, setStopped] = useState<readonly Happened[] | undefined>(undefined)
  const changes = stopped ?? newest
  const says = stopped ? words.goOnWithChanges : words.stopChanges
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
          placeholder={words.partOfKey}
          aria-label={words.partOfKey}
          autocomplete="off"
          spellcheck={false}
          onInput={({ currentTarget }) => filter(currentTarget.value)}
        />
        <button
          type="button"
          class="icon-only"
          aria-pressed={stopped !== undefined}
          title={says}
          aria-label={says}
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

/** The newest changes of some keys, however much happens to others. @param part of the key */
function useChanges(start: string, part: string): readonly Happened[] {
  const feed = live.value?.feed
  const [changes, setChanges] = useState<readonly Happened[]>([])
  useEffect(() => {
    if (feed === undefined) return undefined
    const isMeant = ({ key }: Happened): boolean => key.startsWith(start) && key.includes(part)
    setChanges(feed.newest.peek().filter(isMeant).slice(0, SHOWN))
    return feed.listen((all) => {
      const next = all.filter(isMeant).slice(-SHOWN).toReversed()
      if (next.length > 0) setChanges((before) => [...next, ...before].slice(0, SHOWN))
    })
  }, [feed, start, part])
  return changes
}

function ChangeLine({ change, nowMs }: { readonly change: Happened; readonly nowMs: number }): VNode {
  const { key, revision, type, atMs } = change
  // Of a deleted key, what it was before is of interest.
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

/** The time, as often as the page has to say how long ago something was. */
function useNow(): number {
  const [nowMs, setNow] = useState(Date.now())
  useEffect(() => {
    const timer = setInterval(() => setNow(Date.now()), PERIOD_MS)
    return () => clearInterval(timer)
  }, [])
  return nowMs
}
