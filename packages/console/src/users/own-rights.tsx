import type { VNode } from 'preact'
import { PlainText } from '../parts/plain-text.tsx'
import type { Rights } from '../rights/rights.ts'
import { session } from '../session/session.ts'
import { words } from '../words/words.ts'
import { Reaches } from './reaches.tsx'

/** What the user of the page may do. */
export function OwnRights({ rights }: { readonly rights: Rights }): VNode {
  return (
    <article class="panel member" aria-labelledby="user">
      <h1 id="user">
        <PlainText text={session.value.user ?? ''} />
      </h1>
      <Reaches rights={rights} />
      <p class="aside">{words.whoGivesRoles}</p>
    </article>
  )
}
