import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { prefix } from '@etcd-ts/client/web'
import { live } from '../../feed/live.ts'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { commandTarget } from '../../session/session.ts'
import { words } from '../../words/words.ts'
import { type Criteria, NO_CRITERIA } from './criteria.ts'
import { KeySearch } from './key-search.ts'
import { searchCommands } from './search-commands.ts'
import { SearchResults } from './search-results.tsx'

interface SearchPaneProps {
  /** The key prefix. */
  readonly start: string
  /** Unless it is empty, the form opens with a search for this text in all keys. */
  readonly substring: string
  /** The key that the page shows. */
  readonly selected: string | undefined
}

/** The advanced search form. */
export function SearchPane({ start, substring, selected }: SearchPaneProps): VNode {
  const access = live.value?.access
  const [criteria, setCriteria] = useState<Criteria>({ ...NO_CRITERIA, inKey: substring })
  const [search, setSearch] = useState(() =>
    substring === '' ? undefined : access && new KeySearch('', criteria, access.read),
  )
  useEffect(() => () => search?.stop(), [search])
  const inKey = useRef<HTMLInputElement>(null)
  // The button that offered this search has disappeared, and `autofocus` works only once per page.
  useLayoutEffect(() => {
    if (substring !== '') inKey.current?.focus()
  }, [substring])
  const seek = (more: Partial<Criteria>): void => setCriteria({ ...criteria, ...more })
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    if (access !== undefined) setSearch(new KeySearch(start, criteria, access.read))
  }
  return (
    <>
      <form class="search-form" onSubmit={onSubmit}>
        <label>
          {words.keyContains}
          <input
            ref={inKey}
            value={criteria.inKey}
            autofocus
            autocomplete="off"
            spellcheck={false}
            onInput={({ currentTarget }) => seek({ inKey: currentTarget.value })}
          />
        </label>
        <label>
          {words.valueContains}
          <input
            value={criteria.inValue}
            autocomplete="off"
            spellcheck={false}
            onInput={({ currentTarget }) => seek({ inValue: currentTarget.value })}
          />
        </label>
        <label>
          {words.minimumSize}
          <input
            type="number"
            min={0}
            value={criteria.bytesMin || ''}
            onInput={({ currentTarget }) => seek({ bytesMin: currentTarget.valueAsNumber || 0 })}
          />
        </label>
        <label>
          {words.lease}
          <input
            value={criteria.lease}
            pattern="\*|[\da-f]+"
            placeholder={words.leaseHint}
            title={words.leaseHint}
            autocomplete="off"
            spellcheck={false}
            onInput={({ currentTarget }) => seek({ lease: currentTarget.value })}
          />
        </label>
        <button class="primary" disabled={access === undefined}>
          {words.search}
        </button>
      </form>
      {search && <SearchResults search={search} start={start} selected={selected} />}
      <EquivalentCommands commands={searchCommands(commandTarget(), start, prefix(start).to, criteria)} />
    </>
  )
}
