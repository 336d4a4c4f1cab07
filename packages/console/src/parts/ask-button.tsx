import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { Icon, type IconName } from './icon.tsx'

/** A button that opens a question: with words, or with a picture alone. */
export function AskButton({
  text,
  icon,
  isQuiet = false,
  isIconOnly = false,
  children,
}: {
  readonly text: string
  readonly icon?: IconName
  readonly isQuiet?: boolean
  /** The text is read out, and shown by a mouse that rests. */
  readonly isIconOnly?: boolean
  /** Makes the question. @param onEnd closes it */
  readonly children: (onEnd: () => void) => VNode
}): VNode {
  const [isAsking, setAsking] = useState(false)
  return (
    <>
      <button
        type="button"
        class={isIconOnly ? 'quiet icon-only' : isQuiet ? 'quiet' : ''}
        {...(isIconOnly && { title: text, 'aria-label': text })}
        onClick={() => setAsking(true)}
      >
        {icon && <Icon name={icon} />}
        {!isIconOnly && text}
      </button>
      {isAsking && children(() => setAsking(false))}
    </>
  )
}
