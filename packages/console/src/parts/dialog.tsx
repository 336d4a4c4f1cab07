import { useEffect, useRef } from 'preact/hooks'
import type { ComponentChildren, RefObject, VNode } from 'preact'

/** Shows a dialog in front of everything else, and gives the focus back when it is taken away. */
export function useModal(): RefObject<HTMLDialogElement | null> {
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => {
    const shown = dialog.current
    shown?.showModal()
    // Taken away without that, it would take the focus along.
    return () => shown?.close()
  }, [])
  return dialog
}

/** A question in front of the page. Escape, or a click beside it, ends it. */
export function Dialog({
  title,
  onEnd,
  children,
}: {
  readonly title: string
  readonly onEnd: () => void
  readonly children: ComponentChildren
}): VNode {
  const dialog = useModal()
  return (
    <dialog
      ref={dialog}
      aria-labelledby="dialog-title"
      onClose={onEnd}
      onClick={({ target }) => target === dialog.current && dialog.current?.close()}
    >
      <div class="dialog-body">
        <h2 id="dialog-title">{title}</h2>
        {children}
      </div>
    </dialog>
  )
}
