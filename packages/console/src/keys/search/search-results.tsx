import { useEffect, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { live } from '../../feed/live.ts'
import { notifyError } from '../../parts/notices.ts'
import { Progress } from '../../parts/progress.tsx'
import { count } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { sourceWithin } from '../tree/tree-source.ts'
import { TreeView } from '../tree/tree-view.tsx'
import { drafts } from '../value/key-drafts.ts'
import type { KeySearch } from './key-search.ts'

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
  const scanned = search.scanned.value
  const text = words.found(
    found,
    count(found),
    count(scanned),
    total === undefined ? undefined : count(total),
  )
  return (
    <>
      {state === 'runs' ? (
        <Progress text={text} done={scanned} total={total} onStop={() => search.stop()} />
      ) : (
        <p class="aside" role="status">
          {text} {state === 'waits' && words.moreBelow}
          {state === 'stopped' && (
            <button type="button" onClick={() => void search.readMore().catch(notifyError)}>
              {words.continue}
            </button>
          )}
        </p>
      )}
      <TreeView tree={search} selected={selected} unsaved={drafts.all.value} />
    </>
  )
}

function useTotal(search: KeySearch, start: string): number | undefined {
  const [total, setTotal] = useState<number | undefined>(undefined)
  useEffect(() => {
    sourceWithin(live.peek()?.access.read ?? [])
      .count([start])
      .then(([total]) => setTotal(total), notifyError)
  }, [search])
  return total
}
