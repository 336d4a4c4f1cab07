import { useEffect, useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { tell } from '../../parts/notices.ts'
import { words } from '../../words/words.ts'
import type { EditorOptions } from './code/code-mirror.ts'

/** A text with the editor's colours. Shown plainly until the editor has been loaded. */
export function CodeEditor(options: EditorOptions & { readonly hasFocus?: boolean }): VNode {
  const { text, format, isReadOnly, original, hasFocus = false } = options
  const host = useRef<HTMLDivElement>(null)
  const [isLoaded, setLoaded] = useState(false)
  const newest = useRef(options)
  newest.current = options
  const show = useRef<((text: string) => void) | undefined>(undefined)
  useEffect(() => {
    let isOver = false
    let end = (): void => undefined
    const load = async (): Promise<void> => {
      const { createEditor, showText } = await import('./code/code-mirror.ts')
      if (isOver || host.current === null) return
      const view = createEditor(host.current, {
        ...newest.current,
        onChange: (...change) => newest.current.onChange?.(...change),
      })
      show.current = (text) => showText(view, text)
      end = () => view.destroy()
      setLoaded(true)
      if (hasFocus) view.focus()
    }
    load().catch(() => tell({ text: words.noEditor, isFailure: true }))
    return () => {
      isOver = true
      show.current = undefined
      end()
    }
  }, [format, isReadOnly, original])
  useEffect(() => {
    // A text that is edited here is not given anew.
    if (isReadOnly) show.current?.(text)
  }, [isReadOnly, text])
  return (
    <div class="code">
      {!isLoaded && <pre>{text.slice(0, SHOWN_AT_FIRST)}</pre>}
      <div ref={host} />
    </div>
  )
}

/** Loads the editor ahead of the first value: the member that has it may end before somebody chooses a key. */
export function loadEditor(): void {
  import('./code/code-mirror.ts').catch(() => undefined) // told when a value is shown
}

const SHOWN_AT_FIRST = 4000
