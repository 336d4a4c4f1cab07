import type { VNode } from 'preact'
import { failureText } from '../../words/failure.ts'
import { KeyHistory } from '../history/key-history.tsx'
import { PastValue } from '../history/past-value.tsx'
import { PathTitle } from '../path-title.tsx'
import { DraftEditor } from './draft-editor.tsx'
import { useEntry } from './entry.ts'
import { drafts } from './key-drafts.ts'
import { MissingKey } from './missing-key.tsx'
import { ValueView } from './value-view.tsx'

/** A key: its value as it is now or as it was, and its history. */
export function KeyPage({
  name,
  revision,
}: {
  readonly name: string
  readonly revision: number | undefined
}): VNode {
  const now = useEntry(name, undefined)
  const draft = drafts.all.value.get(name)
  return (
    <article class="key-page" aria-labelledby="path">
      <PathTitle path={name} />
      {now.is === 'failed' && <p class="failure">{failureText(now.error)}</p>}
      {revision !== undefined && <PastValue name={name} revision={revision} now={now} />}
      {revision === undefined && draft !== undefined && (
        <DraftEditor
          name={name}
          drafts={drafts}
          draft={draft}
          now={now.is === 'read' ? now.entry : undefined}
        />
      )}
      {revision === undefined && draft === undefined && now.is === 'read' && (
        <>
          {now.entry.value === undefined ? <MissingKey entry={now.entry} /> : <ValueView entry={now.entry} />}
        </>
      )}
      {now.is === 'read' && <KeyHistory name={name} now={now.entry} shown={revision} />}
    </article>
  )
}
