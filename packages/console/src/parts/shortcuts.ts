/** The registry of active keyboard shortcuts, which `?` lists. */
import { signal } from '@preact/signals'
import { useEffect, useRef } from 'preact/hooks'

export interface Shortcut {
  /** A value of `KeyboardEvent.key`. */
  readonly key: string
  readonly label: string
  readonly run: () => void
}

export const shortcuts = signal<readonly Shortcut[]>([])

/** Registers a shortcut while the component is mounted. */
export function useShortcut(key: string, label: string, run: () => void): void {
  const newest = useRef(run)
  newest.current = run
  useEffect(() => {
    const shortcut = { key, label, run: () => newest.current() }
    shortcuts.value = [...shortcuts.peek(), shortcut]
    return () => {
      shortcuts.value = shortcuts.peek().filter((other) => other !== shortcut)
    }
  }, [key, label])
}

addEventListener('keydown', (event) => {
  if (event.defaultPrevented || event.ctrlKey || event.metaKey || event.altKey || isTyping(event)) return
  // The most recently mounted component wins.
  const shortcut = shortcuts.peek().findLast(({ key }) => key === event.key)
  if (shortcut === undefined || document.querySelector('dialog[open]') !== null) return
  event.preventDefault()
  shortcut.run()
})

function isTyping(event: KeyboardEvent): boolean {
  // `event.target` would be the shadow host for events from inside the editor.
  const [target] = event.composedPath()
  return (
    target instanceof HTMLElement &&
    (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName))
  )
}
