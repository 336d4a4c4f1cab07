export const NOT_READY = 'etcdserver: not ready: this member has not rejoined its cluster since it started'

/** Whether the member has joined its cluster since it started. It never becomes unready again. */
export class Readiness {
  isReady = false
  onReady: (() => void) | undefined

  set(): void {
    this.isReady = true
    this.onReady?.()
  }
}
