import { useEffect, useRef } from 'preact/hooks'
import type { ComponentChildren, RefObject, VNode } from 'preact'

/** Opens a `<dialog>` as a modal, and restores the focus when it unmounts. */
export function useModal(): RefObject<HTMLDialogElement | null> {
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => {
    const shown = dialog.current
    shown?.showModal()
    // The browser restores the focus only if the dialog is closed before it is removed.
    return () => shown?.close()
  }, [])
  return dialog
}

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
