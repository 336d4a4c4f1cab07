import { ApiError } from '@etcd-ts/api'

/**
 * Returns a signal that aborts on one of the process signals `names`. The first one does not terminate the process,
 * so that the command can release its locks. The second one does.
 */
export function interruption(names: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM']): AbortSignal {
  const abort = new AbortController()
  const onSignal = (): void => {
    for (const name of names) process.off(name, onSignal)
    abort.abort()
  }
  for (const name of names) process.on(name, onSignal)
  return abort.signal
}

/** @throws ApiError `contextCanceled` when `interrupted` aborts; `work` continues, and its result is ignored */
export async function unlessInterrupted<Result>(
  work: Promise<Result>,
  interrupted: AbortSignal,
): Promise<Result> {
  const aborted = firstAborted([interrupted]).then(() => {
    throw new ApiError('contextCanceled')
  })
  return Promise.race([work, aborted])
}

export function firstAborted(signals: readonly AbortSignal[]): Promise<AbortSignal> {
  return new Promise((resolve) => {
    for (const signal of signals) {
      if (signal.aborted) resolve(signal)
      else signal.addEventListener('abort', () => resolve(signal))
    }
  })
}
