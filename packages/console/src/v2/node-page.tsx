import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { getV2Commands } from '../commands/v2-commands.ts'
import { PathTitle } from '../keys/path-title.tsx'
import { ChangeButtons } from '../keys/value/change-buttons.tsx'
import { DraftEditor } from '../keys/value/draft-editor.tsx'
import { ShownValue } from '../keys/value/shown-value.tsx'
import { EquivalentCommands } from '../parts/equivalent-commands.tsx'
import { size } from '../words/amounts.ts'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import { type V2Node, v2Target } from './calls.ts'
import { DeleteNode } from './delete-node.tsx'
import { DirectoryPage } from './directory-page.tsx'
import { useNode, v2Drafts, type V2Version, versionOf } from './node.ts'
import { TtlDialog } from './ttl-dialog.tsx'

export function NodePage({ path }: { readonly path: string }): VNode {
  const reading = useNode(path)
  const draft = v2Drafts.all.value.get(path)
  if (reading.is === 'read' && reading.entry?.dir === true) return <DirectoryPage path={`${path}/`} />
  const now = reading.is === 'read' ? versionOf(reading.entry) : undefined
  return (
    <article class="key-page" aria-labelledby="path">
      <PathTitle path={path} api={2} />
      {reading.is === 'failed' && <p class="failure">{failureText(reading.error)}</p>}
      {draft !== undefined && <DraftEditor name={path} drafts={v2Drafts} draft={draft} now={now} />}
      {draft === undefined && now?.value === undefined && now !== undefined && (
        <MissingNode path={path} now={now} />
      )}
      {draft === undefined && reading.is === 'read' && reading.entry !== undefined && (
        <NodeView path={path} node={reading.entry} />
      )}
    </article>
  )
}

function MissingNode({ path, now }: { readonly path: string; readonly now: V2Version }): VNode {
  return (
    <section class="empty">
      <p>{words.noSuchKey}</p>
      <button type="button" class="primary" onClick={() => v2Drafts.start(path, now)}>
        {words.create}
      </button>
    </section>
  )
}

function NodeView({ path, node }: { readonly path: string; readonly node: V2Node }): VNode {
  const [asked, setAsked] = useState<'delete' | 'limit' | undefined>(undefined)
  const end = (): void => setAsked(undefined)
  const version = versionOf(node)
  const value = version.value!
  return (
    <section aria-label={words.value}>
      <p class="facts">
        <span>{size(value.length)}</span>
        <span>{words.v2.atIndex(node.modifiedIndex)}</span>
        {node.ttl !== undefined && <span>{words.v2.expiresIn(node.ttl)}</span>}
      </p>
      <ShownValue name={path} value={value}>
        <button type="button" onClick={() => setAsked('limit')}>
          {words.v2.setTtl}
        </button>
        <ChangeButtons onDelete={() => setAsked('delete')} onEdit={() => void v2Drafts.edit(path, version)} />
      </ShownValue>
      <EquivalentCommands commands={getV2Commands(v2Target(), path)} />
      {asked === 'delete' && <DeleteNode path={path} node={node} onEnd={end} />}
      {asked === 'limit' && <TtlDialog path={path} node={node} onEnd={end} />}
    </section>
  )
}
