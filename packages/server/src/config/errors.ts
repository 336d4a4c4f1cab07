import { errorCode, messageOf } from '@etcd-ts/platform'

export { ConfigError } from '@etcd-ts/data-dir'

/** The reason within an error of `node:fs`, such as `ENOENT: no such file or directory, open 'x'`. */
export function systemFault(error: unknown): string {
  if (errorCode(error) === 'EISDIR') return 'is a directory'
  return /^E[A-Z]+: ([^,]*)/.exec(messageOf(error))?.[1] ?? messageOf(error)
}
