import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { notice, notify } from '../../parts/notices.ts'
import { EquivalentCommands } from '../../parts/equivalent-commands.tsx'
import { failureText } from '../../words/failure.ts'
import { words } from '../../words/words.ts'
import { CodeEditor } from './code-editor.tsx'
import { type Draft, type Drafts, isChanged, originalOf, reformat, type Version } from './drafts.ts'
import { type Format, formats, HexError, writtenAs } from './format.ts'
import { FormatChoice } from './format-choice.tsx'
import { indentJson } from './indent-json.ts'

/** Edits the value of an existing or new key. @param now the key's current state in the store, once loaded */
export function DraftEditor<Base extends Version>({
  name,
  drafts,
  draft,
  now,
}: {
  readonly name: string
  readonly drafts: Drafts<Base>
  readonly draft: Draft<Base>
  readonly now: Base | undefined
}): VNode {
  const { base, format, text, packed, isMerge, round } = draft
  const [wrongLine, setWrongLine] = useState<number | undefined>(undefined)
  const [failure, setFailure] = useState('')
  const [isSaving, setSaving] = useState(false)
  const attempt = async (work: () => Promise<void> | void): Promise<void> => {
    setFailure('')
    try {
      await work()
    } catch (error) {
      setFailure(error instanceof HexError ? words.noHex(error.found) : failureText(error))
    }
  }
  const save = async (): Promise<void> => {
    if (isSaving) return
    setSaving(true)
    await attempt(async () => {
      const revision = await drafts.save(name, draft)
      if (revision !== undefined) notify({ text: words.saved(revision) })
    })
    setSaving(false)
  }
  const discard = (): void => {
    drafts.set(name, undefined)
    const undo = { text: words.undo, run: () => drafts.set(name, draft) }
    if (isChanged(draft)) notify({ text: words.discarded, action: undo })
    else notice.value = undefined
  }
  const choose = (format: Format): Promise<void> => attempt(() => drafts.set(name, reformat(draft, format)))
  const indent = (): void => drafts.set(name, { ...draft, text: indentJson(text), round: round + 1 })
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key !== 's' || !(event.ctrlKey || event.metaKey)) return
    event.preventDefault()
    void save()
  }
  return (
    <section aria-label={words.value} onKeyDown={onKeyDown}>
      {now !== undefined && now.revision !== base.revision && (
        <p class="note warn" role="alert">
          {now.value === undefined ? words.deletedConcurrently : words.modifiedConcurrently}{' '}
          <button type="button" onClick={() => void drafts.rebase(name, draft, now)}>
            {now.value === undefined ? words.recreate : words.resolveConflict}
          </button>
        </p>
      )}
      {isMerge && <p class="note">{words.merging(base.revision)}</p>}
      {packed && <p class="note">{words.isPackedAgain}</p>}
      <div class="toolbar">
        <FormatChoice formats={formats} format={format} onChoose={(format) => void choose(format)} />
        {format === 'json' && wrongLine === undefined && (
          <button type="button" onClick={indent}>
            {words.indent}
          </button>
        )}
        <button type="button" onClick={discard}>
          {words.discard}
        </button>
        <button
          type="button"
          class="primary"
          disabled={isSaving}
          title={words.saveKeys}
          onClick={() => void save()}
        >
          {base.revision === 0 ? words.create : words.save}
        </button>
      </div>
      <CodeEditor
        key={round}
        text={text}
        format={format}
        isReadOnly={false}
        hasFocus
        label={words.value}
        original={isMerge ? originalOf(draft) : undefined}
        onChange={(text) => drafts.set(name, { ...draft, text })}
        onChecked={setWrongLine}
      />
      {wrongLine !== undefined && (
        <p class="note warn">{words.wrongLine(wrongLine, words.formats[format])}</p>
      )}
      {failure !== '' && (
        <p class="failure" role="alert">
          {failure}
        </p>
      )}
      {!packed && <EquivalentCommands commands={drafts.store.commandsFor(name, valueOf(draft), base)} />}
    </section>
  )
}

/** The bytes that the draft would save, or its raw text while it is invalid. */
function valueOf({ format, text }: Draft<Version>): Uint8Array | string {
  try {
    return writtenAs(format, text)
  } catch {
    return text
  }
}
