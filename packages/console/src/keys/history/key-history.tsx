import { useEffect, useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { live } from '../../feed/live.ts'
import { notifyError } from '../../parts/notices.ts'
import { keysRouteTo } from '../../route/location.ts'
import { addressOf } from '../../route/route.ts'
import { ago } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import type { Found } from '../value/entry.ts'
import { readAllVersions, readVersions, type Versions } from './versions.ts'

const PAGE_VERSIONS = 8
/** The history of a deleted key is loaded only on request, because that needs a scan. */
const NONE: Versions = { versions: [], before: 'others' }

/** Lists a key's versions, newest first. For a deleted key, it starts at revision `shown` (default: current). */
export function KeyHistory({
  name,
  now,
  shown,
}: {
  readonly name: string
  readonly now: Found
  readonly shown: number | undefined
}): VNode | null {
  const [history, setHistory] = useState<Versions | undefined>(undefined)
  const newest = useRef(history)
  newest.current = history
  const [shownFirst] = useState(shown)
  const from = now.revision || shownFirst
  useEffect(() => {
    let isStale = false
    const read = async (): Promise<void> => {
      const versions =
        from === undefined ? NONE : await readVersions(name, from, PAGE_VERSIONS, newest.current)
      if (!isStale) setHistory(versions)
    }
    read().catch(notifyError)
    return () => {
      isStale = true
    }
  }, [name, from])
  const readAll = async (): Promise<void> => setHistory(await readAllVersions(name))
  if (history === undefined) return null
  const { versions, before } = history
  const readMore = async (): Promise<void> => {
    const older = await readVersions(name, versions.at(-1)!.revision - 1, PAGE_VERSIONS)
    setHistory({ versions: [...versions, ...older.versions], before: older.before })
  }
  const current =
    shown === undefined ? now.revision : versions.find(({ revision }) => revision <= shown)?.revision
  return (
    <section class="history" aria-labelledby="history">
      <h2 id="history">{words.history}</h2>
      <ol>
        {versions.map(({ revision, version }) => {
          const isNow = revision === now.revision
          const address = addressOf(keysRouteTo({ key: name, revision: isNow ? undefined : revision }))
          return (
            <li key={revision}>
              <a href={address} aria-current={revision === current}>
                <span>{words.atRevision(revision)}</span>
                <span class="aside">{noteOf(name, revision, version, isNow)}</span>
              </a>
            </li>
          )
        })}
      </ol>
      {before === 'compacted' && <p class="aside">{words.compactedBefore}</p>}
      {before === 'nothing' && versions.length === 0 && <p class="aside">{words.noHistory}</p>}
      {before === 'others' && (
        <button type="button" class="quiet" onClick={() => void readAll().catch(notifyError)}>
          {words.findDeleted}
        </button>
      )}
      {before === 'more' && (
        <button type="button" class="quiet" onClick={() => void readMore().catch(notifyError)}>
          {words.older}
        </button>
      )}
    </section>
  )
}

function noteOf(name: string, revision: number, version: number, isNow: boolean): string {
  const heard = live.value?.feed.newest.value.find(
    (change) => change.key === name && change.revision === revision,
  )
  const when = heard?.atMs === undefined ? undefined : ago((Date.now() - heard.atMs) / 1000)
  const { created, deleted } = words.changeTypes
  const type = { 0: deleted, 1: created }[version]
  return [isNow && words.now, type, when].filter(Boolean).join(' · ')
}
