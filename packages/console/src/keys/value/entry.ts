import { useEffect, useState } from 'preact/hooks'
import { bytes, type Entry, type Missing } from '@etcd-ts/client/web'
import { live } from '../../feed/live.ts'
import { throttled } from '../../parts/throttled.ts'
import { request } from '../../session/session.ts'
import { mayBeStale } from '../staleness.ts'

export type Found = Entry<Uint8Array> | Missing

export type Reading<Entry = Found> =
  | { readonly is: 'reading' }
  | { readonly is: 'read'; readonly entry: Entry }
  | { readonly is: 'failed'; readonly error: unknown }

/** @param revision undefined for the current revision */
export function readEntry(key: string, revision?: number): Promise<Found> {
  return request((etcd) => etcd.at('', bytes).get(key, { revision, serializable: mayBeStale.peek() }))
}

/**
 * Reads a key. Without `revision`, reads it again whenever it changes while the page is visible.
 *
 * @param pauseMs the least time between two reads
 */
export function useEntry(key: string, revision: number | undefined, pauseMs?: number): Reading {
  const [reading, setReading] = useState<Reading & { readonly key?: string }>({ is: 'reading' })
  const feed = live.value?.feed
  useEffect(() => {
    let isStale = false
    const read = throttled(async () => {
      if (document.hidden)
        await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }))
      if (isStale) return
      const next = await readEntry(key, revision).then(
        (entry) => ({ is: 'read', entry }) as const,
        (error: unknown) => ({ is: 'failed', error }) as const,
      )
      if (!isStale) setReading({ ...next, key })
    }, pauseMs)
    read()
    const stop =
      revision === undefined &&
      feed?.listen((changes) => changes.some((change) => change.key === key) && read())
    return () => {
      isStale = true
      if (stop) stop()
    }
  }, [key, revision, feed, pauseMs, mayBeStale.value])
  // Do not show the previous key's result while this one is loading.
  return reading.key === key ? reading : { is: 'reading' }
}
