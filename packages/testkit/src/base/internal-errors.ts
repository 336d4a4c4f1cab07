/** A member's barrier keeps it alive after an unexpected exception. These checks keep it from hiding that from a test. */
import { subscribe } from 'node:diagnostics_channel'

const MESSAGE = 'internal error while serving a request'

const caught: unknown[] = []
subscribe('etcd-ts:internal-error', (error) => caught.push(error))

/** Returns and forgets what the embedded and simulated members of this process have caught. For a test that causes it. */
export function takeInternalErrors(): unknown[] {
  return caught.splice(0)
}

/** @throws if a member in this process has caught an exception since the last check */
export function checkInternalErrors(): void {
  const errors = takeInternalErrors()
  if (errors.length > 0) throw new Error(`${MESSAGE} (${errors.length} in all)`, { cause: errors[0] })
}

/** @throws if the log of a member or proxy process reports an exception; the message has the logged stacks */
export function checkLoggedErrors(program: string, lines: readonly string[]): void {
  const logged = lines.filter((line) => line.includes(MESSAGE))
  if (logged.length > 0) throw new Error(`${program} logged:\n${logged.join('\n').replaceAll('\\n', '\n')}`)
}
