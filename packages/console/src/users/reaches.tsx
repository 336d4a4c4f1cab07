import type { VNode } from 'preact'
import type { Reach, Rights } from '../rights/rights.ts'
import { words } from '../words/words.ts'
import { KeysText } from './keys-text.tsx'

/** Which keys somebody may read and write: in one line where they are the same. */
export function Reaches({ rights: { read, write } }: { readonly rights: Rights }): VNode {
  if (JSON.stringify(read) === JSON.stringify(write))
    return <ReachText says={words.accesses.readwrite} reach={read} />
  return (
    <>
      <ReachText says={words.accesses.read} reach={read} />
      <ReachText says={words.accesses.write} reach={write} />
    </>
  )
}

function ReachText({ says, reach }: { readonly says: string; readonly reach: Reach }): VNode {
  return (
    <span class="reach">
      <span class="aside">{says}</span>
      <span>
        {reach.length === 0 && words.nothing}
        {reach.map((keys, i) => (
          <KeysText key={i} keys={keys} />
        ))}
      </span>
    </span>
  )
}
