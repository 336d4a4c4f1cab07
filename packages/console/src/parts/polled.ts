import { signal } from '@preact/signals'
import { useEffect } from 'preact/hooks'

/** What was read last, nothing at first; and why the newest reading has failed, where it has. */
interface State<Value> {
  readonly value?: Value | undefined
  readonly error?: unknown
}

/** Something that is read again and again while a page shows it. A page that one comes back to is there at once. */
export class Polled<Value> {
  readonly #read: () => Promise<Value>
  readonly #periodMs: number
  readonly #state = signal<State<Value>>({})
  #round = 0

  constructor(read: () => Promise<Value>, periodMs: number) {
    this.#read = read
    this.#periodMs = periodMs
  }

  /** Reads it now: after something has changed it. */
  async refresh(): Promise<void> {
    const round = ++this.#round
    const next = await this.#read().then(
      (value) => ({ value }),
      // What is shown stays, and with it what somebody is typing there.
      (error: unknown) => ({ value: this.#state.peek().value, error }),
    )
    // Otherwise it was read anew meanwhile.
    if (round === this.#round) this.#state.value = next
  }

  /** For components: has it read as long as one of them is there and somebody looks at the page. */
  use(): State<Value> {
    useEffect(() => {
      const abort = new AbortController()
      void this.#follow(abort.signal)
      return () => abort.abort()
    }, [])
    return this.#state.value
  }

  async #follow(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      if (!document.hidden) await this.refresh()
      await new Promise((resolve) => setTimeout(resolve, this.#periodMs))
    }
  }
}
