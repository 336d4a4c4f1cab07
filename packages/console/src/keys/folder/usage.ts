import { useEffect, useState } from 'preact/hooks'
import { bytesOf, type etcdts } from '@etcd-ts/api'
import { usageOf } from '@etcd-ts/client/web'
import { live } from '../../feed/live.ts'
import { useRefreshFailure } from '../../parts/refresh-failures.ts'
import { throttled } from '../../parts/throttled.ts'
import { request } from '../../session/session.ts'

/** Of a folder's keys, and of its subfolders, only this many of the largest are read. */
const ROWS_MAX = 1000
/** The member scans the whole folder for each read, so the pause after one grows with the time that it took. */
const PAUSE_MS_MIN = 2_000
const PAUSE_MS_MAX = 30_000
const PAUSE_FACTOR = 10
/** A compaction changes the sizes without any event. */
const IDLE_PERIOD_MS = 15_000
const TIMEOUT_MS = 30_000

interface State {
  /** The last successful read. */
  readonly usage?: etcdts.UsageResponse | undefined
  readonly error?: unknown
}

/** Reads the sizes of a folder's children, and again when they change while the page is visible. */
export function useUsage(path: string): State {
  const [state, setState] = useState<State>({})
  const feed = live.value?.feed
  useEffect(() => {
    if (feed === undefined) return undefined
    const abort = new AbortController()
    const { signal } = abort
    const read = throttled(async () => {
      if (signal.aborted || document.hidden) return
      const startMs = performance.now()
      const next: State = await readUsage(path, signal).then(
        (usage) => ({ usage }),
        (error: unknown) => ({ error }),
      )
      if (signal.aborted) return
      setState(({ usage }) => ({ usage, ...next }))
      const pauseMs = Math.min(PAUSE_FACTOR * (performance.now() - startMs), PAUSE_MS_MAX)
      await new Promise((resolve) => setTimeout(resolve, Math.max(pauseMs, PAUSE_MS_MIN)))
    })
    read()
    const timer = setInterval(read, IDLE_PERIOD_MS)
    const stop = feed.listen((changes) => changes.some(({ key }) => key.startsWith(path)) && read())
    document.addEventListener('visibilitychange', read, { signal })
    return () => {
      abort.abort()
      clearInterval(timer)
      stop()
    }
  }, [path, feed])
  useRefreshFailure(state.usage, state.error)
  return state
}

function readUsage(path: string, signal: AbortSignal): Promise<etcdts.UsageResponse> {
  const asked = {
    prefix: bytesOf(path),
    depth: 1,
    directKeys: true,
    prefixesMax: ROWS_MAX,
    keysMax: ROWS_MAX,
  }
  return request((_, { core }) => usageOf(core, asked, { signal, timeoutMs: TIMEOUT_MS }))
}
