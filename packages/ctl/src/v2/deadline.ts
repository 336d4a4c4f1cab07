import { milliseconds } from '@etcd-ts/api'
import { TIMER_MS_MAX } from '@etcd-ts/platform/clock'
import type { Flags } from './flags.ts'

export class DeadlineError extends Error {
  override readonly name = 'DeadlineError'

  constructor() {
    super('context deadline exceeded')
  }
}

/** Returns a signal that aborts with a `DeadlineError` after `--total-timeout`. */
export function totalTimeout(globals: Flags): AbortSignal {
  const abort = new AbortController()
  const timeoutMs = milliseconds(globals.integer('total-timeout'))
  const expire = (): void => abort.abort(new DeadlineError())
  if (timeoutMs < 1) expire()
  else setTimeout(expire, Math.min(timeoutMs, TIMER_MS_MAX)).unref()
  return abort.signal
}
