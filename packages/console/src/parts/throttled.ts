/** A key can change thousands of times per second, far more often than is worth rendering. */
const PAUSE_MS = 250

/**
 * Throttles a read: calls are coalesced, at most one read runs at a time, and a pause follows each.
 *
 * @param read must report its own errors
 * @returns a function that requests a read, which starts immediately if the throttle is idle
 */
export function throttled(read: () => Promise<void>, pauseMs = PAUSE_MS): () => void {
  let isRequested = false
  let isBusy = false
  const run = async (): Promise<void> => {
    isBusy = true
    while (isRequested) {
      isRequested = false
      await read()
      await new Promise((resolve) => setTimeout(resolve, pauseMs))
    }
    isBusy = false
  }
  return () => {
    isRequested = true
    if (!isBusy) void run()
  }
}
