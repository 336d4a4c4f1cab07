import { useEffect, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { Icon } from '../parts/icon.tsx'
import { useNow } from '../parts/now.ts'
import { PlainText } from '../parts/plain-text.tsx'
import { addressOf } from '../route/route.ts'
import { ago, count } from '../words/amounts.ts'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import type { Change, Digest, Heartbeats } from './change-log.ts'
import type { KeyEvent } from './key-event.ts'
import { live, liveFailure } from './live.ts'

const SHOWN = 15
const FOLDERS_SHOWN = 5
const NOTHING: Digest = { changes: [], heartbeats: [] }

/** A live list of the latest events under the prefix `start`, which the user can filter and pause. */
export function RecentChanges({ start = '' }: { readonly start?: string }): VNode {
  const [part, setPart] = useState('')
  const newest = useChanges(start, part)
  const [stopped, setStopped] = useState<Digest | undefined>(undefined)
  const { changes, heartbeats } = stopped ?? newest
  const label = stopped ? words.resumeUpdates : words.pauseUpdates
  const nowMs = useNow()
  if (liveFailure.value !== undefined) return <p class="failure">{failureText(liveFailure.value)}</p>
  if (changes.length + heartbeats.length === 0 && part === '') return <p class="aside">{words.nothingNew}</p>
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
        {changes.slice(0, SHOWN - Math.min(heartbeats.length, FOLDERS_SHOWN)).map((change) => (
          <li key={`${change.type} ${change.key}`}>
            <ChangeLine change={change} nowMs={nowMs} />
          </li>
        ))}
      </ol>
      {heartbeats.length > 0 && <HeartbeatList heartbeats={heartbeats} nowMs={nowMs} />}
    </>
  )
}

/**
 * Keeps its own log of the keys that contain `part`, so that writes to other keys cannot evict them. A filter lists
 * heartbeats key by key, since the user may be looking for one.
 */
function useChanges(start: string, part: string): Digest {
  const feed = live.value?.feed
  const [digest, setDigest] = useState(NOTHING)
  useEffect(() => {
    if (feed === undefined) return undefined
    const isMeant = ({ key }: KeyEvent): boolean => key.startsWith(start) && key.includes(part)
    const log = feed.log.filter(isMeant)
    const show = (): void => setDigest(part ? { ...NOTHING, changes: log.newest() } : log.digest(Date.now()))
    show()
    return feed.listen((all) => {
      const events = all.filter(isMeant)
      log.add(events, Date.now())
      if (events.length > 0) show()
    })
  }, [feed, start, part])
  return digest
}

function HeartbeatList({
  heartbeats,
  nowMs,
}: {
  readonly heartbeats: readonly Heartbeats[]
  readonly nowMs: number
}): VNode {
  return (
    <div class="heartbeats">
      <p class="aside" id="heartbeats">
        {words.heartbeats}
      </p>
      <ul aria-labelledby="heartbeats">
        {heartbeats.slice(0, FOLDERS_SHOWN).map(({ folder, keys, latest }) => (
          <li key={folder}>
            {keys === 1 ? (
              <ChangeLine change={latest} nowMs={nowMs} />
            ) : (
              <a class="change" href={addressOf({ page: 'keys', folder })}>
                <span class="change-type">{words.keysInFolder(keys, count(keys))}</span>
                <PlainText text={`${folder}…`} />
                <span class="aside">{whenOf(latest, nowMs)}</span>
              </a>
            )}
          </li>
        ))}
      </ul>
      {heartbeats.length > FOLDERS_SHOWN && <p class="aside">{words.moreHeartbeats}</p>}
    </div>
  )
}

function ChangeLine({ change, nowMs }: { readonly change: Change; readonly nowMs: number }): VNode {
  const { key, revision, type, times } = change
  // For a deletion, link to the last value before it.
  const at = type === 'deleted' ? revision - 1 : revision
  return (
    <a class="change" href={addressOf({ page: 'keys', key, revision: at })}>
      <span class={`change-type ${type}`}>{words.changeTypes[type]}</span>
      <PlainText text={key} />
      <span class="aside">
        {times > 1 && `${words.times(count(times))} · `}
        {whenOf(change, nowMs)}
      </span>
    </a>
  )
}

function whenOf({ atMs, revision }: Change, nowMs: number): string {
  return atMs === undefined ? words.atRevision(revision) : ago(Math.max(0, nowMs - atMs) / 1000)
}
