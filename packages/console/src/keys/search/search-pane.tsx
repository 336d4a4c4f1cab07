import { useEffect, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { prefix } from '@etcd-ts/client/web'
import { live } from '../../feed/live.ts'
import { SameAs } from '../../parts/same-as.tsx'
import { commandTarget } from '../../session/command-target.ts'
import { words } from '../../words/words.ts'
import { type Criteria, NOTHING_SOUGHT } from './criteria.ts'
import { KeySearch } from './key-search.ts'
import { searchCommands } from './search-commands.ts'
import { SearchResults } from './search-results.tsx'

/** Looks for keys by more than what they begin with. @param start what they begin with @param selected the key that the page shows */
export function SearchPane({
  start,
  selected,
}: {
  readonly start: string
  readonly selected: string | undefined
}): VNode {
  const rights = live.value?.rights
  const [criteria, setCriteria] = useState(NOTHING_SOUGHT)
  const [search, setSearch] = useState<KeySearch | undefined>(undefined)
  useEffect(() => () => search?.stop(), [search])
  const seek = (more: Partial<Criteria>): void => setCriteria({ ...criteria, ...more })
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    if (rights !== undefined) setSearch(new KeySearch(start, criteria, rights.read))
  }
  return (
    <>
      <form class="search-form" onSubmit={onSubmit}>
        <label>
          {words.partOfKey}
          <input
            value={criteria.inKey}
            autofocus
            autocomplete="off"
            spellcheck={false}
            onInput={({ currentTarget }) => seek({ inKey: currentTarget.value })}
          />
        </label>
        <label>
          {words.partOfValue}
          <input
            value={criteria.inValue}
            autocomplete="off"
            spellcheck={false}
            onInput={({ currentTarget }) => seek({ inValue: currentTarget.value })}
          />
        </label>
        <label>
          {words.bytesAtLeast}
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
        <button class="primary" disabled={rights === undefined}>
          {words.search}
        </button>
      </form>
      {search && <SearchResults search={search} start={start} selected={selected} />}
      <SameAs commands={searchCommands(commandTarget(), start, prefix(start).to, criteria)} />
    </>
  )
}
