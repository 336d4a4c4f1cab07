import { messageOf } from '@etcd-ts/platform/error-texts'

/** Go's names for the system calls that Node names differently. */
const SYSTEM_CALLS: Readonly<Record<string, string>> = { access: 'open', scandir: 'open' }

/** Formats an error as etcd's tools do. File errors read `open snap.db: no such file or directory`. */
export function fileErrorText(error: unknown): string {
  const text = messageOf(error)
  const reason = /^E[A-Z0-9]+: ([^,]*)/.exec(text)?.[1]
  const { syscall, path } = error as NodeJS.ErrnoException
  return reason === undefined || syscall === undefined || path === undefined
    ? text
    : `${SYSTEM_CALLS[syscall] ?? syscall} ${path}: ${reason}`
}
