import { useEffect, useState } from 'preact/hooks'
import { bytes, type Entry, type Missing } from '@etcd-ts/client/web'
import { live } from '../../feed/live.ts'
import { paced } from '../../parts/paced.ts'
import { ask } from '../../session/session.ts'

/** A key with its bytes, or the news that there is none: its revision is 0 then. */
export type Found = Entry<Uint8Array> | Missing

/** What is known of a key: nothing at first. */
export type Reading<Entry = Found> =
  | { readonly is: 'reading' }
  | { readonly is: 'read'; readonly entry: Entry }
  | { readonly is: 'failed'; readonly error: unknown }

/** @param revision of the store; undefined: the newest */
export function readEntry(key: string, revision?: number): Promise<Found> {
  return ask((etcd) => etcd.at('', bytes).get(key, { revision }))
}

/**
 * Reads a key, and again whenever it changes.
 *
 * @param revision of the store; undefined: the newest
 */
export function useEntry(key: string, revision: number | undefined): Reading {
  const [reading, setReading] = useState<Reading & { readonly key?: string }>({ is: 'reading' })
  const feed = live.value?.feed
  useEffect(() => {
    let isOver = false
    const read = paced(async () => {
      const next = await readEntry(key, revision).then(
        (entry) => ({ is: 'read', entry }) as const,
        (error: unknown) => ({ is: 'failed', error }) as const,
      )
      if (!isOver) setReading({ ...next, key })
    })
    read()
    const stop =
      revision === undefined &&
      feed?.listen((changes) => changes.some((change) => change.key === key) && read())
    return () => {
      isOver = true
      if (stop) stop()
    }
  }, [key, revision, feed])
  // What was read of another key says nothing of this one.
  return reading.key === key ? reading : { is: 'reading' }
}
