import { useEffect, useMemo } from 'preact/hooks'
import type { VNode } from 'preact'
import type { Children } from '@etcd-ts/client/key-tools'
import { listV2Commands } from '../commands/v2-commands.ts'
import { NewKeyLink } from '../keys/new-key-link.tsx'
import { KeyTree } from '../keys/tree/key-tree.ts'
import { TreeView } from '../keys/tree/tree-view.tsx'
import { notifyError } from '../parts/notices.ts'
import { throttled } from '../parts/throttled.ts'
import { EquivalentCommands } from '../parts/equivalent-commands.tsx'
import { keysRoute, keysRouteTo } from '../route/location.ts'
import { addressOf } from '../route/route.ts'
import { words } from '../words/words.ts'
import { readNode, V2Error, v2User, v2Target } from './calls.ts'
import { v2Drafts, v2RouteTo } from './node.ts'
import { listen } from './node-feed.ts'
import { V2SignIn } from './v2-sign-in.tsx'

const ROOT = '/'

export function NodeTreePane(): VNode {
  const { key, folder } = keysRoute()
  const shown = key || folder
  const isAlone = key === undefined && folder === undefined
  const newNode = v2RouteTo({ key: '', folder: folder ?? key?.slice(0, key.lastIndexOf('/') + 1) })
  const tree = useNodeTree()
  useEffect(() => {
    if (shown !== undefined) tree.reveal(shown).catch(notifyError)
  }, [tree, shown])
  const isEmpty = tree.isReady.value && tree.rows.value.length === 0
  return (
    <nav class="tree-pane" aria-label={words.v2.keys}>
      {isAlone && <h1 class="unseen">{words.v2.keys}</h1>}
      <div class="tree-title">
        <h2>{words.v2.keys}</h2>
        <NewKeyLink to={newNode} />
      </div>
      <V2SignIn>
        {!isEmpty && <TreeView tree={tree} selected={shown} unsaved={v2Drafts.all.value} api={2} />}
        {isEmpty && (
          <div class="empty">
            <p>{words.emptyStore}</p>
            <a class="button" href={addressOf(newNode)}>
              {words.firstKey}
            </a>
          </div>
        )}
      </V2SignIn>
      <EquivalentCommands commands={listV2Commands(v2Target(), folder ?? ROOT)} />
      <p class="more-keys">
        <a href={addressOf(keysRouteTo({}))}>{words.v2.toOtherKeys}</a>
      </p>
    </nav>
  )
}

function useNodeTree(): KeyTree {
  const user = v2User.value
  const tree = useMemo(() => new KeyTree({ children: childrenOf }, ROOT), [user])
  useEffect(() => {
    tree.start().catch(notifyError)
    const changed = new Set<string>()
    const readChanged = throttled(async () => {
      const folders = [...changed]
      changed.clear()
      await Promise.all(folders.map((folder) => tree.readAgain(folder))).catch(notifyError)
    })
    return listen((path) => {
      // Reload every ancestor, because the change may have created or deleted directories.
      for (let end = 0; end >= 0; end = path.indexOf('/', end + 1)) changed.add(path.slice(0, end + 1))
      readChanged()
    })
  }, [tree])
  return tree
}

/** The v2 API has no pagination, so this returns the whole directory. */
async function childrenOf(folder: string): Promise<Children> {
  try {
    const { nodes = [] } = await readNode(folder, { sorted: true })
    const children = nodes.map(({ key = '', dir = false }) => ({
      path: dir ? `${key}/` : key,
      isFolder: dir,
    }))
    return { children, next: undefined }
  } catch (error) {
    // The directory is gone or not readable. The page next to the tree reports that.
    if (error instanceof V2Error && ['notFound', 'permissionDenied'].includes(error.reason))
      return { children: [], next: undefined }
    throw error
  }
}
