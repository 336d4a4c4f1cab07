import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import type { Entry } from '@etcd-ts/client/web'
import { getCommands } from '../../commands/key-commands.ts'
import { mayWrite } from '../../feed/live.ts'
import { SameAs } from '../../parts/same-as.tsx'
import { commandTarget } from '../../session/command-target.ts'
import { words } from '../../words/words.ts'
import { ChangeButtons } from './change-buttons.tsx'
import { DeleteKey } from './delete-key.tsx'
import { Facts } from './facts.tsx'
import { drafts } from './key-drafts.ts'
import { ShownValue } from './shown-value.tsx'

/** A key that is there. */
export function ValueView({ entry }: { readonly entry: Entry<Uint8Array> }): VNode {
  const { key, value } = entry
  const [isDeleting, setDeleting] = useState(false)
  return (
    <section aria-label={words.value}>
      <Facts entry={entry} />
      <ShownValue name={key} value={value}>
        {mayWrite(key) && (
          <ChangeButtons onDelete={() => setDeleting(true)} onEdit={() => void drafts.edit(key, entry)} />
        )}
      </ShownValue>
      <SameAs commands={getCommands(commandTarget(), key)} />
      {isDeleting && <DeleteKey entry={entry} onEnd={() => setDeleting(false)} />}
    </section>
  )
}
