import type { VNode } from 'preact'
import type { Missing } from '@etcd-ts/client/web'
import { failureText } from '../../words/failure.ts'
import { KeyHistory } from '../history/key-history.tsx'
import { PastValue } from '../history/past-value.tsx'
import { PathTitle } from '../path-title.tsx'
import { DraftEditor } from './draft-editor.tsx'
import { useEntry } from './entry.ts'
import { drafts } from './key-drafts.ts'
import { ValueView } from './value-view.tsx'
import { putCommands } from '../../commands/key-commands.ts'
import { mayWrite } from '../../feed/live.ts'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { commandTarget } from '../../session/session.ts'
import { words } from '../../words/words.ts'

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

function MissingKey({ entry }: { readonly entry: Missing }): VNode {
  return (
    <section class="empty">
      <p>{words.noSuchKey}</p>
      {mayWrite(entry.key) && (
        <>
          <button type="button" class="primary" onClick={() => drafts.start(entry.key, entry)}>
            {words.create}
          </button>
          <EquivalentCommands commands={putCommands(commandTarget(), entry.key, 'hello')} />
        </>
      )}
    </section>
  )
}
