import type { Limits } from '../etcd/calls.ts'
import type { Store } from '../etcd/store.ts'

/** Resolves on timeout, when `signal` aborts, or when the client is closed. */
export function wait(store: Pick<Store, 'within'>, limits: Limits): Promise<void> {
  return store.within(limits, async (signal) => {
    if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve))
  })
}
