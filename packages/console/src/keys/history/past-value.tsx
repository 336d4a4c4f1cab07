import { useEffect, useMemo, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { ConflictError, type Entry } from '@etcd-ts/client/web'
import { getCommands } from '../../commands/key-commands.ts'
import { mayWrite } from '../../feed/live.ts'
import { tell, tellFailure } from '../../parts/notices.ts'
import { SameAs } from '../../parts/same-as.tsx'
import { go, keysRouteTo } from '../../route/location.ts'
import { addressOf } from '../../route/route.ts'
import { commandTarget } from '../../session/command-target.ts'
import { ask } from '../../session/session.ts'
import { failureText } from '../../words/failure.ts'
import { words } from '../../words/words.ts'
import { CodeEditor } from '../value/code-editor.tsx'
import { type Found, readEntry, type Reading, useEntry } from '../value/entry.ts'
import { type Format, formatOf, shownAs } from '../value/format.ts'
import { indentJson } from '../value/indent-json.ts'
import { useUnpacked } from '../value/unpacked.ts'

/** What a past value is shown beside: nothing, what was there before it, or what is there now. */
type Beside = 'nothing' | 'before' | 'now'

/** A key as it was at a revision, and the way back to that. */
export function PastValue({
  name,
  revision,
  now,
}: {
  readonly name: string
  readonly revision: number
  readonly now: Reading
}): VNode {
  const past = useEntry(name, revision)
  const isNow = past.is === 'read' && now.is === 'read' && past.entry.revision === now.entry.revision
  return (
    <section aria-label={words.value}>
      <p class="note">
        {isNow ? words.isStillSo(revision) : words.asItWas(revision)}{' '}
        <a href={addressOf(keysRouteTo({ key: name }))}>{words.showNow}</a>
      </p>
      {past.is === 'failed' && <p class="failure">{failureText(past.error)}</p>}
      {past.is === 'read' && past.entry.value === undefined && <p class="empty">{words.wasNoKey}</p>}
      {past.is === 'read' && past.entry.value !== undefined && (
        <PastEntry past={past.entry} now={now.is === 'read' ? now.entry : undefined} isNow={isNow} />
      )}
    </section>
  )
}

function PastEntry({
  past,
  now,
  isNow,
}: {
  readonly past: Entry<Uint8Array>
  readonly now: Found | undefined
  readonly isNow: boolean
}): VNode {
  const { key, value, revision, version } = past
  const [beside, setBeside] = useState<Beside>('before')
  const [before, setBefore] = useState<Found | undefined>(undefined)
  useEffect(() => {
    setBefore(undefined)
    // What has been compacted cannot be compared.
    if (version > 1) readEntry(key, revision - 1).then(setBefore, () => undefined)
  }, [key, revision, version])
  const shown = useUnpacked(value)?.content ?? value
  const format = useMemo(() => formatOf(key, shown), [key, shown])
  const others = { nothing: undefined, before: before?.value, now: isNow ? undefined : now?.value }
  const other = others[beside]
  const shownOther = useUnpacked(other)?.content ?? other
  const putBack = async (): Promise<void> => {
    if (now === undefined) return
    try {
      await ask((etcd) => etcd.put(key, value, { ifRevision: now.revision, keepLease: now.lease !== 0n }))
      tell({ text: words.restored })
      go(keysRouteTo({ key }))
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error
      tell({ text: words.changedMeanwhile, isFailure: true })
    }
  }
  return (
    <>
      <div class="toolbar">
        <select
          aria-label={words.compare}
          value={other === undefined ? 'nothing' : beside}
          onChange={({ currentTarget }) => setBeside(currentTarget.value as Beside)}
        >
          <option value="nothing">{words.beside.nothing}</option>
          {others.before && <option value="before">{words.beside.before}</option>}
          {others.now && <option value="now">{words.beside.now}</option>}
        </select>
        {!isNow && now !== undefined && mayWrite(key) && (
          <button type="button" class="primary" onClick={() => void putBack().catch(tellFailure)}>
            {words.putBack}
          </button>
        )}
      </div>
      <CodeEditor
        text={linesOf(format, shown)}
        format={format}
        isReadOnly
        label={words.value}
        original={shownOther && linesOf(format, shownOther)}
      />
      <SameAs commands={getCommands(commandTarget(), key, revision)} />
    </>
  )
}

/** JSON in one line gets a line for each entry: all of it would count as changed otherwise. */
function linesOf(format: Format, value: Uint8Array): string {
  const text = shownAs(format, value)
  const isOneLine = format === 'json' && formatOf('', value) === 'json' && !text.trim().includes('\n')
  return isOneLine ? indentJson(text) : text
}
