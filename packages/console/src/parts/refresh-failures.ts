import { signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'

/** Why data on the page could not be refreshed. The banner shows it, because a message above the data would move it. */
export const refreshFailures = signal<readonly { readonly error: unknown }[]>([])

/** Reports `error` for as long as the component shows a `value` that was read before it. */
export function useRefreshFailure(value: unknown, error: unknown): void {
  const isStale = value !== undefined && error !== undefined
  useEffect(() => {
    if (!isStale) return undefined
    const failure = { error }
    refreshFailures.value = [...refreshFailures.peek(), failure]
    return () => {
      refreshFailures.value = refreshFailures.peek().filter((other) => other !== failure)
    }
  }, [isStale, error])
}
