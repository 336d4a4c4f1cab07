import { useMemo, useState } from 'preact/hooks'
import type { ComponentChildren, VNode } from 'preact'
import { size } from '../../words/amounts.ts'
import { words } from '../../words/words.ts'
import { ObjectSummary } from '../kubernetes/object-summary.tsx'
import { CodeEditor } from './code-editor.tsx'
import { decoded } from './decoded.ts'
import { dumpOf, type Format, formatOf, formats, shownAs } from './format.ts'
import { FormatChoice } from './format-choice.tsx'
import { indentJson } from './indent-json.ts'
import { useUnpacked } from './unpacked.ts'

/** Protobuf can be shown, but not edited. */
type View = Format | 'protobuf'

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
  const tree = useMemo(() => decoded(shown), [shown])
  const likely = useMemo(() => (tree?.isLikely ? 'protobuf' : formatOf(name, shown)), [name, shown, tree])
  const offered: readonly View[] = tree ? [...formats, 'protobuf'] : formats
  const [chosen, choose] = useState<View | undefined>(undefined)
  const format = offered.find((each) => each === chosen) ?? likely
  const text = useMemo(() => {
    if (format === 'protobuf') return tree!.text
    return format === 'hex' ? dumpOf(shown) : shownAs(format, shown)
  }, [format, shown, tree])
  const [isIndented, setIndented] = useState(true)
  const mayIndent = likely === 'json' && format === 'json' && !text.trim().includes('\n')
  return (
    <>
      <ObjectSummary value={value} />
      <div class="toolbar">
        <FormatChoice formats={offered} format={format} onChoose={choose} />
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
      {format === 'protobuf' && tree?.isCut && <p class="note">{words.treeIsCut}</p>}
      <CodeEditor
        text={mayIndent && isIndented ? indentJson(text) : text}
        format={format === 'protobuf' ? 'yaml' : format}
        isReadOnly
        label={words.value}
      />
    </>
  )
}
