import { words } from './words.ts'

/** The localized message for an error, or the server's message if there is none. */
export function failureText(error: unknown): string {
  const { failures } = words
  if (!(error instanceof Error)) return String(error)
  const reason = 'reason' in error ? String(error.reason) : ''
  return reason in failures ? failures[reason as keyof typeof failures] : error.message
}
