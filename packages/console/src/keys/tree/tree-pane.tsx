import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'
import { everything, prefix } from '@etcd-ts/client/web'
import { listCommands } from '../../commands/key-commands.ts'
import { type Live, live, mayWriteSome } from '../../feed/live.ts'
import { Icon } from '../../parts/icon.tsx'
import { notifyError } from '../../parts/notices.ts'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { useShortcut } from '../../parts/shortcuts.ts'
import { covers } from '../../access/access.ts'
import { go, keysRoute, keysRouteTo } from '../../route/location.ts'
import { addressOf } from '../../route/route.ts'
import { commandTarget } from '../../session/session.ts'
import { words } from '../../words/words.ts'
import { NewKeyLink } from '../new-key-link.tsx'
import { SearchPane } from '../search/search-pane.tsx'
import { loadEditor } from '../value/code-editor.tsx'
import { drafts } from '../value/key-drafts.ts'
import { KeyTree } from './key-tree.ts'
import { sourceWithin } from './tree-source.ts'
import { TreeView } from './tree-view.tsx'
import { mayBeStale } from '../staleness.ts'

/** The key tree with its prefix filter. @param children extra links below the tree */
export function TreePane({ children }: { readonly children: ComponentChildren }): VNode {
  const { find = '', key, folder } = keysRoute()
  const shown = key || folder
  const isAlone = key === undefined && folder === undefined
  // A new key starts in the current folder.
  const newKey = keysRouteTo({ key: '', folder: folder ?? key?.slice(0, key.lastIndexOf('/') + 1) })
  const search = useRef<HTMLInputElement>(null)
  // The substring with which the advanced search opens. Undefined while it is closed.
  const [substring, setSubstring] = useState<string | undefined>(undefined)
  const isSearching = substring !== undefined
  const toggleSearch = (): void => setSubstring(isSearching ? undefined : '')
  const findAnywhere = (): void => {
    go({ ...keysRoute(), find: undefined }, { replace: true })
    setSubstring(find)
  }
  const tree = useTree(live.value, useDebounced(find))
  const isReady = tree?.isReady.value === true
  useEffect(() => {
    if (isReady) loadEditor()
  }, [isReady])
  useShortcut('/', words.search, () => search.current?.select())
  useShortcut('f', words.searchMore, toggleSearch)
  useEffect(() => {
    let isShown = true
    if (shown !== undefined) tree?.reveal(shown).catch((error: unknown) => isShown && notifyError(error))
    return () => void (isShown = false)
  }, [tree, shown])
  const onInput = ({ currentTarget: { value } }: { readonly currentTarget: HTMLInputElement }): void =>
    go({ ...keysRoute(), find: value === '' ? undefined : value }, { replace: true })
  const isEmpty = isReady && tree.rows.value.length === 0
  return (
    <nav class="tree-pane" aria-label={words.keys}>
      {isAlone && <h1 class="unseen">{words.keys}</h1>}
      <div class="search">
        <Icon name="search" />
        <input
          ref={search}
          type="search"
          value={find}
          placeholder={words.searchHint}
          aria-label={words.search}
          autocomplete="off"
          spellcheck={false}
          onInput={onInput}
        />
        <button
          type="button"
          class="icon-only"
          aria-pressed={isSearching}
          title={words.searchMore}
          aria-label={words.searchMore}
          onClick={toggleSearch}
        >
          <Icon name="filter" />
        </button>
        {mayWriteSome(everything) && <NewKeyLink to={newKey} />}
      </div>
      {isSearching && <SearchPane start={find} substring={substring} selected={shown} />}
      {!isSearching && tree && !isEmpty && (
        <TreeView tree={tree} selected={shown} unsaved={drafts.all.value} />
      )}
      {!isSearching && isEmpty && <Nothing find={find} onFindAnywhere={findAnywhere} />}
      {!isSearching && <EquivalentCommands commands={listCommands(commandTarget(), find, prefix(find).to)} />}
      <p class="more-keys">
        {covers(live.value?.access.read ?? [], everything) && (
          <a href={addressOf(keysRouteTo({ folder: '' }))}>{words.everyKey}</a>
        )}
        {isReady && children}
      </p>
    </nav>
  )
}

const DEBOUNCE_MS = 120

function useDebounced(text: string): string {
  const [settled, setSettled] = useState(text)
  useEffect(() => {
    const timer = setTimeout(() => setSettled(text), DEBOUNCE_MS)
    return () => clearTimeout(timer)
  }, [text])
  return settled
}

/** A tree that the event feed keeps up to date. */
function useTree(store: Live | undefined, find: string): KeyTree | undefined {
  const [round, setRound] = useState(0)
  const tree = useMemo(
    () => store && new KeyTree(sourceWithin(store.access.read), find),
    [store, find, round, mayBeStale.value],
  )
  useEffect(() => {
    if (tree === undefined || store === undefined) return undefined
    let isShown = true
    tree.start().catch((error: unknown) => isShown && notifyError(error))
    const { feed } = store
    const gaps = feed.gaps.subscribe((gaps) => setRound(gaps))
    const stop = feed.listen((changes) => {
      tree.apply(
        changes
          .filter(({ type }) => type !== 'changed')
          .map(({ key, type }) => ({ key, isGone: type === 'deleted' })),
      )
    })
    return () => {
      isShown = false
      gaps()
      stop()
    }
  }, [tree, store])
  return tree
}

function Nothing({
  find,
  onFindAnywhere,
}: {
  readonly find: string
  readonly onFindAnywhere: () => void
}): VNode {
  const isHidden = live.value?.access.read.length === 0
  return (
    <div class="empty">
      <p>{isHidden ? words.mayReadNothing : find === '' ? words.emptyStore : words.noKeysWithPrefix}</p>
      {!isHidden && find !== '' && (
        <button type="button" onClick={onFindAnywhere}>
          {words.findAnywhere}
        </button>
      )}
      {!isHidden && mayWriteSome(prefix(find)) && (
        <a class="button" href={addressOf(keysRouteTo({ key: find }))}>
          {find === '' ? words.firstKey : words.createIt}
        </a>
      )}
    </div>
  )
}
