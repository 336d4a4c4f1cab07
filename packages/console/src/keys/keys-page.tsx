import type { ComponentChildren, VNode } from 'preact'
import { live, liveFailure } from '../feed/live.ts'
import { useRefreshFailure } from '../parts/refresh-failures.ts'
import { keysRoute } from '../route/location.ts'
import { words } from '../words/words.ts'
import { FolderPage } from './folder/folder-page.tsx'
import { NewKey } from './new-key.tsx'
import { TreePane } from './tree/tree-pane.tsx'
import { KeyPage } from './value/key-page.tsx'

/** The key tree, with `children` below it, next to the selection. A narrow screen shows only one of the two. */
export function KeysPage({ children }: { readonly children?: ComponentChildren }): VNode {
  const { find, folder, key, revision } = keysRoute()
  const isTreeAlone = key === undefined && folder === undefined
  // The tree and the values are refreshed by the events of the feed.
  useRefreshFailure(live.value, liveFailure.value)
  return (
    <div class={`keys-page${isTreeAlone ? '' : ' has-key'}`}>
      <TreePane>{children}</TreePane>
      <main class="key-pane">
        {isTreeAlone && <p class="hint">{words.chooseKey}</p>}
        {key === '' && <NewKey start={folder ?? find ?? ''} />}
        {key !== undefined && key !== '' && <KeyPage key={key} name={key} revision={revision} />}
        {key === undefined && folder !== undefined && <FolderPage key={folder} path={folder} />}
      </main>
    </div>
  )
}
