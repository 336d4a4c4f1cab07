import { useState } from 'preact/hooks'
import type { VNode } from 'preact'
import { words } from '../words/words.ts'
import { Icon } from './icon.tsx'
import { notifyError } from './notices.ts'

const SHOWN_MS = 1500

/** Copies a text to the clipboard. @param label the tooltip */
export function CopyButton({ text, label }: { readonly text: string; readonly label: string }): VNode {
  const [isDone, setDone] = useState(false)
  const copy = async (): Promise<void> => {
    await copyText(text)
    setDone(true)
    setTimeout(() => setDone(false), SHOWN_MS)
  }
  return (
    <button
      type="button"
      class="quiet icon-only"
      title={isDone ? words.copied : label}
      aria-label={label}
      onClick={() => void copy().catch(notifyError)}
    >
      <Icon name={isDone ? 'check' : 'copy'} />
    </button>
  )
}

/** The Clipboard API exists only in a secure context (HTTPS or localhost), hence the fallback. */
async function copyText(text: string): Promise<void> {
  if (isSecureContext) return navigator.clipboard.writeText(text)
  const field = document.createElement('textarea')
  field.value = text
  document.body.append(field)
  field.select()
  document.execCommand('copy')
  field.remove()
}
