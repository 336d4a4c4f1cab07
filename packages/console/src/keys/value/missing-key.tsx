import type { VNode } from 'preact'
import type { Missing } from '@etcd-ts/client/web'
import { putCommands } from '../../commands/key-commands.ts'
import { mayWrite } from '../../feed/live.ts'
import { SameAs } from '../../parts/same-as.tsx'
import { commandTarget } from '../../session/command-target.ts'
import { words } from '../../words/words.ts'
import { drafts } from './key-drafts.ts'

/** What there is to say of a key that does not exist. */
export function MissingKey({ entry }: { readonly entry: Missing }): VNode {
  return (
    <section class="empty">
      <p>{words.noSuchKey}</p>
      {mayWrite(entry.key) && (
        <>
          <button type="button" class="primary" onClick={() => drafts.start(entry.key, entry)}>
            {words.create}
          </button>
          <SameAs commands={putCommands(commandTarget(), entry.key, 'hello')} />
        </>
      )}
    </section>
  )
}
