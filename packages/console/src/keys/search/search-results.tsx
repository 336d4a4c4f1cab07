import { useEffect, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { live } from '../../feed/live.ts'
import { tellFailure } from '../../parts/notices.ts'
import { Progress } from '../../parts/progress.tsx'
import { count } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { sourceWithin } from '../tree/tree-source.ts'
import { TreeView } from '../tree/tree-view.tsx'
import { drafts } from '../value/key-drafts.ts'
import type { KeySearch } from './key-search.ts'

/** What a search has found so far, and how far it is. */
export function SearchResults({
  search,
  start,
  selected,
}: {
  readonly search: KeySearch
  readonly start: string
  readonly selected: string | undefined
}): VNode {
  const total = useTotal(search, start)
  const state = search.state.value
  const found = search.rows.value.filter(({ kind }) => kind === 'key').length
  const looked = search.looked.value
  const text = words.found(found, count(found), count(looked), total === undefined ? undefined : count(total))
  return (
    <>
      {state === 'runs' ? (
        <Progress text={text} done={looked} total={total} onStop={() => search.stop()} />
      ) : (
        <p class="aside" role="status">
          {text} {state === 'waits' && words.moreBelow}
          {state === 'stopped' && (
            <button type="button" onClick={() => void search.readMore().catch(tellFailure)}>
              {words.goOn}
            </button>
          )}
        </p>
      )}
      <TreeView tree={search} selected={selected} unsaved={drafts.all.value} />
    </>
  )
}

/** How many keys there are to look through. */
function useTotal(search: KeySearch, start: string): number | undefined {
  const [total, setTotal] = useState<number | undefined>(undefined)
  useEffect(() => {
    sourceWithin(live.peek()?.rights.read ?? [])
      .count([start])
      .then(([total]) => setTotal(total), tellFailure)
  }, [search])
  return total
}
