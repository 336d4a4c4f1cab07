import { useMemo, useState } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'
import { size } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { CodeEditor } from './code-editor.tsx'
import { dumpOf, type Format, formatOf, shownAs } from './format.ts'
import { FormatChoice } from './format-choice.tsx'
import { indentJson } from './indent-json.ts'
import { useUnpacked } from './unpacked.ts'

/** A read-only value in the detected or the selected format. @param children extra toolbar buttons */
export function ShownValue({
  name,
  value,
  children,
}: {
  readonly name: string
  readonly value: Uint8Array
  readonly children?: ComponentChildren
}): VNode {
  const unpacked = useUnpacked(value)
  const [isPacked, setPacked] = useState(false)
  const shown = isPacked ? value : (unpacked?.content ?? value)
  const likely = useMemo(() => formatOf(name, shown), [name, shown])
  const [chosen, choose] = useState<Format | undefined>(undefined)
  const format = chosen ?? likely
  const text = useMemo(() => (format === 'hex' ? dumpOf(shown) : shownAs(format, shown)), [format, shown])
  const [isIndented, setIndented] = useState(true)
  const mayIndent = likely === 'json' && format === 'json' && !text.trim().includes('\n')
  return (
    <>
      <div class="toolbar">
        <FormatChoice format={format} onChoose={choose} />
        {mayIndent && (
          <button type="button" aria-pressed={isIndented} onClick={() => setIndented(!isIndented)}>
            {words.indent}
          </button>
        )}
        {unpacked && (
          <button type="button" aria-pressed={!isPacked} onClick={() => setPacked(!isPacked)}>
            {words.unpacked}
          </button>
        )}
        {children}
      </div>
      {unpacked && !isPacked && (
        <p class="note">
          {words.isPacked(size(unpacked.content.length))}{' '}
          {unpacked.pack === undefined && words.isEditedAsStored}
        </p>
      )}
      <CodeEditor
        text={mayIndent && isIndented ? indentJson(text) : text}
        format={format}
        isReadOnly
        label={words.value}
      />
    </>
  )
}
