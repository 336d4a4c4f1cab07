import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import type { etcdts } from '@etcd-ts/api'
import { prefix } from '@etcd-ts/client/web'
import { usageCommands } from '../../commands/key-commands.ts'
import { mayWrite, mayWriteSome } from '../../feed/live.ts'
import { RecentChanges } from '../../feed/recent-changes.tsx'
import { Icon } from '../../parts/icon.tsx'
import { notifyError } from '../../parts/notices.ts'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { keysRouteTo } from '../../route/location.ts'
import { addressOf } from '../../route/route.ts'
import { commandTarget } from '../../session/session.ts'
import { count, size } from '../../words/amounts.ts'
import { failureText } from '../../words/failure.ts'
import { words } from '../../words/words.ts'
import { PathTitle } from '../path-title.tsx'
import { Transfer } from '../transfer/transfer.tsx'
import { readFolder, type FolderState } from './folder-state.ts'
import { DeleteFolder } from './delete-folder.tsx'
import { FolderChanges } from './folder-changes.tsx'
import { SizeTable } from './size-table.tsx'
import { useUsage } from './usage.ts'

/** The page of a folder. @param path empty for the whole keyspace */
export function FolderPage({ path }: { readonly path: string }): VNode {
  const { usage, error } = useUsage(path)
  const [deleting, setDeleting] = useState<FolderState | undefined>(undefined)
  // The table may be some seconds old, and the dialog must say what it deletes.
  const askToDelete = (): void => void readFolder(path).then(setDeleting, notifyError)
  return (
    <article class="key-page folder-page" aria-labelledby="path">
      <div class="folder-head">
        <PathTitle path={path} />
        <p class="facts">{usage ? <Totals usage={usage} /> : '\u00a0'}</p>
        <div class="toolbar">
          {mayWriteSome(prefix(path)) && (
            <a class="button primary" href={addressOf(keysRouteTo({ folder: path, key: '' }))}>
              <Icon name="add" />
              {words.newKeyHere}
            </a>
          )}
          {mayWrite(prefix(path)) &&
            path !== '' &&
            usage?.restricted === false &&
            usage.total?.keys !== 0 && (
              <button type="button" onClick={askToDelete}>
                <Icon name="delete" />
                {words.deleteAll}
              </button>
            )}
        </div>
      </div>
      <div class="folder-columns">
        <div>
          <section class="panel" aria-label={words.sizes.title}>
            {usage === undefined && error !== undefined && <p class="failure">{failureText(error)}</p>}
            {usage === undefined && error === undefined && <p class="aside">{words.reading}</p>}
            {usage && <SizeTable path={path} usage={usage} />}
            {usage?.restricted && <p class="note">{words.sizes.restricted}</p>}
          </section>
          <EquivalentCommands commands={usageCommands(commandTarget(), path)} />
          <Transfer path={path} />
          {usage?.restricted === false && <FolderChanges path={path} newest={usage.header!.revision} />}
        </div>
        <section class="panel" aria-labelledby="newest">
          <h2 id="newest">{words.recentChanges}</h2>
          <RecentChanges start={path} />
        </section>
      </div>
      {deleting && <DeleteFolder path={path} state={deleting} onEnd={() => setDeleting(undefined)} />}
    </article>
  )
}

/** Doubles as the legend of the table's bars. */
function Totals({ usage }: { readonly usage: etcdts.UsageResponse }): VNode {
  const { keys, liveBytes, historyBytes } = usage.total!
  return (
    <>
      <span>{words.keysInFolder(keys, count(keys))}</span>
      <span class="swatch live">{words.sizes.live(size(liveBytes))}</span>
      <span class="swatch past">
        {usage.historyUnknown ? words.sizes.historyUnknown : words.sizes.history(size(historyBytes))}
      </span>
    </>
  )
}
