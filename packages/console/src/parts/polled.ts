import { signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'
import { useRefreshFailure } from './refresh-failures.ts'

/** The last value that was read successfully, and the error of the latest attempt if it failed. */
interface State<Value> {
  readonly value?: Value | undefined
  readonly error?: unknown
}

/** A value that is polled while a component uses it. It stays cached, so returning to a page shows it immediately. */
export class Polled<Value> {
  readonly #read: () => Promise<Value>
  readonly #periodMs: number
  readonly #state = signal<State<Value>>({})
  #round = 0

  constructor(read: () => Promise<Value>, periodMs: number) {
    this.#read = read
    this.#periodMs = periodMs
  }

  /** For a component that leaves the polling to another. */
  get value(): Value | undefined {
    return this.#state.value.value
  }

  /** Polls immediately. Call it after an action that changes the value. */
  async refresh(): Promise<void> {
    const round = ++this.#round
    const next = await this.#read().then(
      (value) => ({ value }),
      // Keep the old value, so that an open form is not unmounted.
      (error: unknown) => ({ value: this.#state.peek().value, error }),
    )
    // Discard the result if a newer read has started.
    if (round === this.#round) this.#state.value = next
  }

  /** A hook that polls while the component is mounted and the page is visible. */
  use(): State<Value> {
    useEffect(() => {
      const abort = new AbortController()
      void this.#follow(abort.signal)
      return () => abort.abort()
    }, [])
    const state = this.#state.value
    useRefreshFailure(state.value, state.error)
    return state
  }

  async #follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      if (!document.hidden) await this.refresh()
      await new Promise((resolve) => setTimeout(resolve, this.#periodMs))
    }
  }
}
