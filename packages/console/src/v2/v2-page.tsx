import { useEffect } from 'preact/hooks'
import type { VNode } from 'preact'
import { loadEditor } from '../keys/value/code-editor.tsx'
import { keysRoute } from '../route/location.ts'
import { words } from '../words/words.ts'
import { v2User } from './calls.ts'
import { DirectoryPage } from './directory-page.tsx'
import { NewNode } from './new-node.tsx'
import { followNodes } from './node-feed.ts'
import { NodePage } from './node-page.tsx'
import { NodeTreePane } from './node-tree-pane.tsx'

export function V2Page(): VNode {
  const { folder, key } = keysRoute()
  const user = v2User.value
  useEffect(loadEditor, [])
  useEffect(() => {
    const over = new AbortController()
    void followNodes(over.signal)
    return () => over.abort()
  }, [user])
  const isTreeAlone = key === undefined && folder === undefined
  return (
    <div class={`keys-page${isTreeAlone ? '' : ' has-key'}`}>
      <NodeTreePane />
      <main class="key-pane">
        {isTreeAlone && <p class="hint">{words.v2.choose}</p>}
        {key === '' && <NewNode start={folder ?? '/'} />}
        {key !== undefined && key !== '' && <NodePage key={key} path={key} />}
        {key === undefined && folder !== undefined && <DirectoryPage key={folder} path={folder} />}
      </main>
    </div>
  )
}
