/**
 * Changes in a form that another store can replay. Each is a line with a JSON array:
 *
 *   [index, action, path, value, expiration]
 *
 * The action is `set`, `update` or `delete`. The value is null for a directory. The expiration is in nanoseconds since
 * the epoch, as a string, or null.
 */
import type { V2Action, V2Event } from './v2-event.ts'
import type { V2Store } from './v2-store.ts'

type Line = [
  index: number,
  action: 'set' | 'update' | 'delete',
  path: string,
  value: string | null,
  expirationNs: string | null,
]

const EFFECTS = {
  create: 'set',
  set: 'set',
  update: 'update',
  compareAndSwap: 'update',
  delete: 'delete',
  compareAndDelete: 'delete',
  expire: 'delete',
} as const satisfies Record<Exclude<V2Action, 'get'>, Line[1]>
const NEWLINE = 10

/** Yields one line per event. */
export function* changeLines(events: readonly V2Event[]): Generator<string> {
  for (const { action, node } of events) {
    if (action === 'get') throw new Error('a read is not a change')
    const { modifiedIndex, key, value = null, expirationNs } = node
    const line: Line = [modifiedIndex, EFFECTS[action], key, value, expirationNs?.toString() ?? null]
    yield `${JSON.stringify(line)}\n`
  }
}

/**
 * Applies the changes above the store's index, except those of the cluster's own records in `/0`. They must continue
 * from that index or an earlier one. Clears the history, which would show the effects instead of the original requests.
 *
 * @throws V2Error if they do not fit the store
 */
export function replayChangeLines(store: V2Store, lines: Buffer): void {
  for (let at = 0, end; (end = lines.indexOf(NEWLINE, at)) !== -1; at = end + 1) {
    const [index, action, path, value, expiration] = JSON.parse(lines.toString('utf8', at, end)) as Line
    if (index <= store.index) continue
    if (!path.startsWith('/0/')) {
      store.skipTo(index - 1)
      const options = {
        value: value ?? '',
        expirationNs: expiration === null ? undefined : BigInt(expiration),
      }
      if (action === 'set') store.set(path, { ...options, dir: value === null })
      else if (action === 'update') store.update(path, options)
      else store.delete(path, { dir: true, recursive: true })
    }
    store.skipTo(index)
  }
  store.clearHistory()
}
