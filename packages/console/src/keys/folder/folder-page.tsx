import { useEffect, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { prefix } from '@etcd-ts/client/web'
import { listCommands } from '../../commands/key-commands.ts'
import { live, mayWrite, mayWriteSome } from '../../feed/live.ts'
import { RecentChanges } from '../../feed/recent-changes.tsx'
import { Icon } from '../../parts/icon.tsx'
import { notifyError } from '../../parts/notices.ts'
import { throttled } from '../../parts/throttled.ts'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { keysRouteTo } from '../../route/location.ts'
import { addressOf } from '../../route/route.ts'
import { commandTarget } from '../../session/session.ts'
import { count } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { PathTitle } from '../path-title.tsx'
import { Transfer } from '../transfer/transfer.tsx'
import { readFolder, type FolderState } from './folder-state.ts'
import { DeleteFolder } from './delete-folder.tsx'
import { FolderChanges } from './folder-changes.tsx'

/** The page of a folder. @param path empty for the whole keyspace */
export function FolderPage({ path }: { readonly path: string }): VNode {
  const [state, setState] = useState<FolderState | undefined>(undefined)
  const [isDeleting, setDeleting] = useState(false)
  const feed = live.value?.feed
  const isWritable = mayWrite(prefix(path))
  useEffect(() => {
    const read = throttled(() => readFolder(path).then(setState, notifyError))
    read()
    return feed?.listen((changes) => changes.some(({ key }) => key.startsWith(path)) && read())
  }, [path, feed])
  return (
    <article class="key-page" aria-labelledby="path">
      <PathTitle path={path} />
      <p class="facts">{state && words.keysInFolder(state.keys, count(state.keys))}</p>
      <div class="toolbar">
        {mayWriteSome(prefix(path)) && (
          <a class="button primary" href={addressOf(keysRouteTo({ folder: path, key: '' }))}>
            <Icon name="add" />
            {words.newKeyHere}
          </a>
        )}
        {isWritable && path !== '' && state !== undefined && state.keys > 0 && (
          <button type="button" onClick={() => setDeleting(true)}>
            <Icon name="delete" />
            {words.deleteAll}
          </button>
        )}
      </div>
      <EquivalentCommands commands={listCommands(commandTarget(), path, prefix(path).to)} />
      <section aria-labelledby="newest">
        <h2 id="newest">{words.recentChanges}</h2>
        <RecentChanges start={path} />
      </section>
      <Transfer path={path} />
      {state && <FolderChanges path={path} newest={state.revision} />}
      {isDeleting && state && <DeleteFolder path={path} state={state} onEnd={() => setDeleting(false)} />}
    </article>
  )
}
