import { callLibc } from '../libc.ts'

/** Like `process.exit`, but does not wait for Node's thread pool, where a DNS lookup can block for many seconds. */
export function exitWithoutWaiting(code: number): never {
  process.once('exit', () => callLibc('_exit', code))
  process.exit(code)
}
