import { useEffect, useRef, useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { notify } from '../../parts/notices.ts'
import { words } from '../../words/words.ts'
import type { EditorOptions } from './code/code-mirror.ts'

/** Wraps the lazily loaded editor, and shows plain text until it is ready. */
export function CodeEditor(options: EditorOptions & { readonly hasFocus?: boolean }): VNode {
  const { text, format, isReadOnly, original, hasFocus = false } = options
  const host = useRef<HTMLDivElement>(null)
  const [isLoaded, setLoaded] = useState(false)
  const newest = useRef(options)
  newest.current = options
  const show = useRef<((text: string) => void) | undefined>(undefined)
  useEffect(() => {
    let isStale = false
    let end = (): void => undefined
    const load = async (): Promise<void> => {
      const { createEditor, showText } = await import('./code/code-mirror.ts')
      if (isStale || host.current === null) return
      const view = createEditor(host.current, {
        ...newest.current,
        onChange: (...change) => newest.current.onChange?.(...change),
      })
      show.current = (text) => showText(view, text)
      end = () => view.destroy()
      setLoaded(true)
      if (hasFocus) view.focus()
    }
    load().catch(() => notify({ text: words.noEditor, isFailure: true }))
    return () => {
      isStale = true
      show.current = undefined
      end()
    }
  }, [format, isReadOnly, original])
  useEffect(() => {
    // While editing, the editor owns the text, so changes of the prop are ignored.
    if (isReadOnly) show.current?.(text)
  }, [isReadOnly, text])
  return (
    <div class="code">
      {!isLoaded && <pre>{text.slice(0, SHOWN_AT_FIRST)}</pre>}
      <div ref={host} />
    </div>
  )
}

/** Preloads the editor, because the member that serves it may go down before the user selects a key. */
export function loadEditor(): void {
  import('./code/code-mirror.ts').catch(() => undefined) // reported when a value is shown
}

const SHOWN_AT_FIRST = 4000
