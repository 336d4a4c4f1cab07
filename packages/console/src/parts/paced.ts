/** A key may change a thousand times a second. Nobody reads as fast. */
const PAUSE_MS = 250

/**
 * Lets something be read whenever it may have changed: once at a time, and with a pause in between, however often that is.
 *
 * @param read tells its failures itself
 * @returns a function that asks for it: the first time it is read at once
 */
export function paced(read: () => Promise<void>): () => void {
  let isAsked = false
  let isBusy = false
  const run = async (): Promise<void> => {
    isBusy = true
    while (isAsked) {
      isAsked = false
      await read()
      await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
    }
    isBusy = false
  }
  return () => {
    isAsked = true
    if (!isBusy) void run()
  }
}
