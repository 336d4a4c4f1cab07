import type { VNode } from 'preact'
import { tell } from '../parts/notices.ts'
import { go, keysRouteTo } from '../route/location.ts'
import { words } from '../words/words.ts'
import { NewKeyForm } from './new-key-form.tsx'
import { drafts } from './value/key-drafts.ts'
import { readEntry } from './value/entry.ts'

/** Asks for the name of a key, and goes on with its value. @param start what the name may begin with */
export function NewKey({ start }: { readonly start: string }): VNode {
  const begin = async (name: string): Promise<void> => {
    const entry = await readEntry(name)
    if (entry.value === undefined) drafts.start(name, entry)
    else tell({ text: words.existsAlready })
    go(keysRouteTo({ key: name }), { replace: true })
  }
  return (
    <NewKeyForm start={start} action={words.goOn} begin={begin}>
      <p class="aside">{words.slashesMakeFolders}</p>
    </NewKeyForm>
  )
}
