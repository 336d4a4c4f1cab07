import type { VNode } from 'preact'
import { notify } from '../parts/notices.ts'
import { go, keysRouteTo } from '../route/location.ts'
import { words } from '../words/words.ts'
import { NewKeyForm } from './new-key-form.tsx'
import { drafts } from './value/key-drafts.ts'
import { readEntry } from './value/entry.ts'

/** Prompts for a key name and then opens the editor. @param start the initial text of the name field */
export function NewKey({ start }: { readonly start: string }): VNode {
  const begin = async (name: string): Promise<void> => {
    const entry = await readEntry(name)
    if (entry.value === undefined) drafts.start(name, entry)
    else notify({ text: words.existsAlready })
    go(keysRouteTo({ key: name }), { replace: true })
  }
  return (
    <NewKeyForm start={start} action={words.continue} begin={begin}>
      <p class="aside">{words.slashesMakeFolders}</p>
    </NewKeyForm>
  )
}
