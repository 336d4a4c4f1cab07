import { useEffect, useMemo, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { compareBytes } from '@etcd-ts/api'
import { ConflictError, type Entry } from '@etcd-ts/client/web'
import { getCommands } from '../../commands/key-commands.ts'
import { mayWrite } from '../../feed/live.ts'
import { notify, notifyError } from '../../parts/notices.ts'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { go, keysRouteTo } from '../../route/location.ts'
import { addressOf } from '../../route/route.ts'
import { commandTarget, request } from '../../session/session.ts'
import { failureText } from '../../words/failure.ts'
import { words } from '../../words/words.ts'
import { ObjectSummary } from '../kubernetes/object-summary.tsx'
import type { EditorOptions } from '../value/code/code-mirror.ts'
import { CodeEditor } from '../value/code-editor.tsx'
import { decoded } from '../value/decoded.ts'
import { type Found, readEntry, type Reading, useEntry } from '../value/entry.ts'
import { type Format, formatOf, shownAs } from '../value/format.ts'
import { indentJson } from '../value/indent-json.ts'
import { useUnpacked } from '../value/unpacked.ts'

/** What an old value is compared with: nothing, the previous version, or the current value. */
type DiffBase = 'nothing' | 'before' | 'now'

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
        {isNow ? words.unchangedSince(revision) : words.showingRevision(revision)}{' '}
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
  const [diffBase, setDiffBase] = useState<DiffBase>('before')
  const [before, setBefore] = useState<Found | undefined>(undefined)
  useEffect(() => {
    setBefore(undefined)
    // Ignore errors: the previous version may have been compacted.
    if (version > 1) readEntry(key, revision - 1).then(setBefore, () => undefined)
  }, [key, revision, version])
  const shown = useUnpacked(value)?.content ?? value
  const others = { nothing: undefined, before: before?.value, now: isNow ? undefined : now?.value }
  const other = others[diffBase]
  const shownOther = useUnpacked(other)?.content ?? other
  const fields = useMemo(() => fieldTexts(shown, shownOther), [shown, shownOther])
  const [isHex, setHex] = useState(false)
  const { format, text, original } = useMemo(() => {
    if (fields && !isHex) return fields
    const format = fields ? 'hex' : formatOf(key, shown)
    return { format, text: linesOf(format, shown), original: shownOther && linesOf(format, shownOther) }
  }, [key, shown, shownOther, fields, isHex])
  const restore = async (): Promise<void> => {
    if (now === undefined) return
    try {
      await request((etcd) => etcd.put(key, value, { ifRevision: now.revision, keepLease: now.lease !== 0n }))
      notify({ text: words.restored })
      go(keysRouteTo({ key }))
    } catch (error) {
      if (!(error instanceof ConflictError)) throw error
      notify({ text: words.modifiedConcurrently, isFailure: true })
    }
  }
  return (
    <>
      <ObjectSummary value={value} />
      <div class="toolbar">
        <select
          aria-label={words.compare}
          value={other === undefined ? 'nothing' : diffBase}
          onChange={({ currentTarget }) => setDiffBase(currentTarget.value as DiffBase)}
        >
          <option value="nothing">{words.diffBase.nothing}</option>
          {others.before && <option value="before">{words.diffBase.before}</option>}
          {others.now && <option value="now">{words.diffBase.now}</option>}
        </select>
        {fields && (
          <button type="button" aria-pressed={isHex} onClick={() => setHex(!isHex)}>
            {words.formats.hex}
          </button>
        )}
        {!isNow && now !== undefined && mayWrite(key) && (
          <button type="button" class="primary" onClick={() => void restore().catch(notifyError)}>
            {words.restore}
          </button>
        )}
      </div>
      <CodeEditor text={text} format={format} isReadOnly label={words.value} original={original} />
      <EquivalentCommands commands={getCommands(commandTarget(), key, revision)} />
    </>
  )
}

/** Two versions of a protobuf message as trees. @returns undefined for other values, or if a tree is incomplete */
function fieldTexts(
  value: Uint8Array,
  other: Uint8Array | undefined,
): Pick<EditorOptions, 'format' | 'text' | 'original'> | undefined {
  const [tree, otherTree] = [decoded(value), other && decoded(other)]
  if (!tree?.isLikely || tree.isCut || (other !== undefined && otherTree?.isCut !== false)) return undefined
  // A tree shortens long fields, and must not make different values look the same.
  if (other !== undefined && tree.text === otherTree?.text && compareBytes(value, other) !== 0)
    return undefined
  return { format: 'yaml', text: tree.text, original: otherTree?.text }
}

/** Indents single-line JSON, because a line diff would otherwise mark the whole value as changed. */
function linesOf(format: Format, value: Uint8Array): string {
  const text = shownAs(format, value)
  const isOneLine = format === 'json' && formatOf('', value) === 'json' && !text.trim().includes('\n')
  return isOneLine ? indentJson(text) : text
}
