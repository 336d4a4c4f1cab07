import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { NewKeyForm } from '../keys/new-key-form.tsx'
import { go } from '../route/location.ts'
import { words } from '../words/words.ts'
import { writeNode } from './calls.ts'
import { v2Drafts, v2RouteTo } from './node.ts'
import { SecondsInput } from './ttl-dialog.tsx'

/** Prompts for a name, prefilled with `start`, and then opens the editor or creates a directory. */
export function NewNode({ start }: { readonly start: string }): VNode {
  const [isDirectory, setDirectory] = useState(false)
  const [ttl, setTtl] = useState<number | undefined>(undefined)
  const begin = async (name: string): Promise<void> => {
    const path = `/${name.split('/').filter(Boolean).join('/')}`
    if (isDirectory) {
      await writeNode(path, { dir: true, prevExist: false, ttl })
      go(v2RouteTo({ folder: `${path}/` }), { replace: true })
    } else {
      v2Drafts.start(path, { value: undefined, revision: 0, ttl })
      go(v2RouteTo({ key: path }), { replace: true })
    }
  }
  return (
    <NewKeyForm
      start={start}
      pattern=".*[^\/].*"
      action={isDirectory ? words.create : words.continue}
      begin={begin}
    >
      <SecondsInput seconds={ttl} onInput={setTtl} />
      <label class="check">
        <input
          type="checkbox"
          checked={isDirectory}
          onChange={({ currentTarget }) => setDirectory(currentTarget.checked)}
        />
        {words.v2.asDirectory}
      </label>
    </NewKeyForm>
  )
}
