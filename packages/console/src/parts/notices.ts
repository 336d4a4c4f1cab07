/** A short message about the result of an action, optionally with an undo button. */
import { signal } from '@preact/signals'
import { failureText } from '../words/failure.ts'

export interface Notice {
  readonly text: string
  readonly isFailure?: boolean
  readonly action?: { readonly text: string; readonly run: () => void }
}

export const notice = signal<Notice | undefined>(undefined)

export function notify(next: Notice): void {
  notice.value = next
}

export function notifyError(error: unknown): void {
  notify({ text: failureText(error), isFailure: true })
}
