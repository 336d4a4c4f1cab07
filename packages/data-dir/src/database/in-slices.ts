import { setImmediate } from 'node:timers/promises'

const SLICE_MS = 5

/** Lets the event loop run during a long read, so that a continuous backup keeps saving changes. */
export async function* inSlices<Item>(items: Iterable<Item>): AsyncGenerator<Item, void> {
  let sinceMs = performance.now()
  for (const item of items) {
    yield item
    if (performance.now() - sinceMs < SLICE_MS) continue
    await setImmediate()
    sinceMs = performance.now()
  }
}
