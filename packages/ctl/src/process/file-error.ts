import { messageOf } from '@etcd-ts/platform/error-texts'

/** Go's names for system calls, where Node has others. */
const SYSTEM_CALLS: Readonly<Record<string, string>> = { access: 'open', scandir: 'open' }

/** The text of an error in the words of etcd's tools: `open snap.db: no such file or directory` if a file is at fault. */
export function fileErrorText(error: unknown): string {
  const text = messageOf(error)
  const reason = /^E[A-Z0-9]+: ([^,]*)/.exec(text)?.[1]
  const { syscall, path } = error as NodeJS.ErrnoException
  return reason === undefined || syscall === undefined || path === undefined
    ? text
    : `${SYSTEM_CALLS[syscall] ?? syscall} ${path}: ${reason}`
}
