/**
 * Makes `aborted` and `throwIfAborted` check a deadline first. After the process has stalled, application code may
 * run before the timer that would abort the signal.
 *
 * @param look aborts the signal if the deadline has passed
 */
export function deadlineSignal(controller: AbortController, look: () => void): AbortSignal {
  const { signal } = controller
  // Deno's `abort` reads `aborted`. Looking then would recurse, or replace the reason.
  let isAborting = false
  controller.abort = (reason?: unknown) => {
    isAborting = true
    AbortController.prototype.abort.call(controller, reason)
  }
  Object.defineProperty(signal, 'aborted', {
    get: () => {
      if (!isAborting) look()
      return Reflect.get(AbortSignal.prototype, 'aborted', signal)
    },
  })
  signal.throwIfAborted = () => {
    look()
    AbortSignal.prototype.throwIfAborted.call(signal)
  }
  return signal
}
