import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { Icon, type IconName } from './icon.tsx'

export function DialogButton({
  text,
  icon,
  isQuiet = false,
  isPrimary = false,
  isIconOnly = false,
  children,
}: {
  readonly text: string
  readonly icon?: IconName
  readonly isQuiet?: boolean
  readonly isPrimary?: boolean
  /** Use the text only as the tooltip and the accessible name. */
  readonly isIconOnly?: boolean
  /** Renders the dialog. @param onEnd closes it */
  readonly children: (onEnd: () => void) => VNode
}): VNode {
  const [isOpen, setOpen] = useState(false)
  return (
    <>
      <button
        type="button"
        class={isIconOnly ? 'quiet icon-only' : isQuiet ? 'quiet' : isPrimary ? 'primary' : ''}
        {...(isIconOnly && { title: text, 'aria-label': text })}
        onClick={() => setOpen(true)}
      >
        {icon && <Icon name={icon} />}
        {!isIconOnly && text}
      </button>
      {isOpen && children(() => setOpen(false))}
    </>
  )
}
