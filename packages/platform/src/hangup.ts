/** The convention of `nohup`. A separate entry point, like `error-texts.ts`. */

/** Whether the program was started with SIGHUP ignored. Only its launcher can tell (`bin/signals.js`). */
export function isHangupIgnored(): boolean {
  return Symbol.for('etcd-ts.nohup') in process
}

/** The signals that ask this process to exit. */
export function exitSignals(): NodeJS.Signals[] {
  return isHangupIgnored() ? ['SIGINT', 'SIGTERM'] : ['SIGINT', 'SIGTERM', 'SIGHUP']
}
