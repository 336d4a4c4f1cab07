/** A browser begins to save well before that. */
const LINK_MS = 60_000

/** Has the browser save something as a file. */
export function saveFile(content: Blob, name: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(content)
  link.download = name
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), LINK_MS)
}
