import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { deleteV2DirectoryCommands, listV2Commands } from '../commands/v2-commands.ts'
import { PathTitle } from '../keys/path-title.tsx'
import { Icon } from '../parts/icon.tsx'
import { notify, notifyError } from '../parts/notices.ts'
import { PlainText } from '../parts/plain-text.tsx'
import { ConfirmDialog } from '../parts/confirm-dialog.tsx'
import { EquivalentCommands } from '../parts/equivalent-commands.tsx'
import { go } from '../route/location.ts'
import { addressOf } from '../route/route.ts'
import { count } from '../words/amounts.ts'
import { failureText } from '../words/failure.ts'
import { words } from '../words/words.ts'
import { deleteNode, readNode, type V2Node, v2Target } from './calls.ts'
import { useNode, v2RouteTo } from './node.ts'

/** The page of a v2 directory. @param path ends with a slash */
export function DirectoryPage({ path }: { readonly path: string }): VNode {
  const reading = useNode(path)
  const [keys, setKeys] = useState<number | undefined>(undefined)
  const node = reading.is === 'read' ? reading.entry : undefined
  const confirmDelete = async (): Promise<void> => setKeys(keysIn(await readNode(path, { recursive: true })))
  return (
    <article class="key-page" aria-labelledby="path">
      <PathTitle path={path} api={2} />
      {reading.is === 'failed' && <p class="failure">{failureText(reading.error)}</p>}
      {reading.is === 'read' && node === undefined && <p>{words.v2.noSuchDirectory}</p>}
      {node && (
        <>
          <p class="facts">
            <span>{words.v2.inDirectory(node.nodes?.length ?? 0, count(node.nodes?.length ?? 0))}</span>
            {node.ttl !== undefined && <span>{words.v2.expiresIn(node.ttl)}</span>}
          </p>
          <div class="toolbar">
            <a class="button primary" href={addressOf(v2RouteTo({ folder: path, key: '' }))}>
              <Icon name="add" />
              {words.newKeyHere}
            </a>
            {path !== '/' && (
              <button type="button" onClick={() => void confirmDelete().catch(notifyError)}>
                <Icon name="delete" />
                {words.delete}
              </button>
            )}
          </div>
          <EquivalentCommands commands={listV2Commands(v2Target(), path)} />
        </>
      )}
      {keys !== undefined && <DeleteDirectory path={path} keys={keys} onEnd={() => setKeys(undefined)} />}
    </article>
  )
}

function keysIn({ nodes = [] }: V2Node): number {
  return nodes.reduce((sum, node) => sum + (node.dir === true ? keysIn(node) : 1), 0)
}

function DeleteDirectory({
  path,
  keys,
  onEnd,
}: {
  readonly path: string
  readonly keys: number
  readonly onEnd: () => void
}): VNode {
  const run = async (): Promise<void> => {
    await deleteNode(path, { recursive: true })
    notify({ text: words.deleted })
    const parent = path.replace(/[^/]+\/$/, '')
    go(v2RouteTo(parent === '/' ? {} : { folder: parent }), { replace: true })
  }
  return (
    <ConfirmDialog
      title={words.v2.deleteDirectory(keys, count(keys))}
      action={words.delete}
      isDestructive
      commands={deleteV2DirectoryCommands(v2Target(), path)}
      run={run}
      onEnd={onEnd}
    >
      <PlainText text={path} />
      <p>{words.v2.isNotUndone}</p>
    </ConfirmDialog>
  )
}
