/** Each contender for a lock or an election writes the key `NAME/LEASE`, with its lease ID in hexadecimal. */
import type { Entry } from '@etcd-ts/client/web'

type Queued = Pick<Entry, 'key' | 'value' | 'lease' | 'created'>

export interface Contender extends Queued {
  /** The number of keys ahead of it: 0 for the holder or leader. */
  readonly place: number
}

export function contestNames(
  leases: readonly { readonly id: bigint; readonly keys: readonly string[] }[],
): string[] {
  const names = leases.flatMap(({ id, keys }) => {
    const end = `/${id.toString(16)}`
    return keys.filter((key) => key.endsWith(end)).map((key) => key.slice(0, -end.length))
  })
  return [...new Set(names)].toSorted()
}

/**
 * A contender waits for every older key under `NAME/`, even for one that is not a contender. So there may be no holder.
 *
 * @param entries all keys under `NAME/`
 */
export function contendersOf(name: string, entries: readonly Queued[]): Contender[] {
  // The idle workers of a queue write keys of the same form, `QUEUE/waiting/LEASE`, and hold nothing.
  if (/(^|[/:])waiting$/.test(name) && entries.every(({ value }) => value === '')) return []
  return entries
    .toSorted((a, b) => a.created - b.created)
    .map((entry, place) => ({ ...entry, place }))
    .filter(({ key, lease }) => key === `${name}/${lease.toString(16)}`)
}
