import { editDistance } from '@etcd-ts/api'
import { errorCode, messageOf } from '@etcd-ts/platform'

export { ConfigError } from '@etcd-ts/data-dir'

/** A value in a log line. */
export type NoteField = string | number | boolean | readonly string[]

/** A line to write once the log is open. */
export interface Note {
  readonly level: 'info' | 'warn' | 'error' | 'fatal'
  readonly message: string
  readonly fields: Readonly<Record<string, NoteField>>
}

export function note(level: Note['level'], message: string, fields: Note['fields'] = {}): Note {
  return { level, message, fields }
}

/** Replaces secrets in the log. */
export const REDACTED = '<redacted>'

/** The reason within an error of `node:fs`, such as `ENOENT: no such file or directory, open 'x'`. */
export function systemErrorText(error: unknown): string {
  if (errorCode(error) === 'EISDIR') return 'is a directory'
  return /^E[A-Z]+: ([^,]*)/.exec(messageOf(error))?.[1] ?? messageOf(error)
}

/** The name that an unknown name probably stands for; undefined if none is similar. */
export function nearestName(unknown: string, names: Iterable<string>): string | undefined {
  let nearest: string | undefined
  // With more than one error in four characters, the guess would be arbitrary.
  let least = Math.max(1, Math.floor(unknown.length / 4)) + 1
  for (const name of names) {
    if (Math.abs(name.length - unknown.length) >= least) continue
    const distance = editDistance(unknown, name)
    if (distance < least) {
      least = distance
      nearest = name
    }
  }
  return nearest
}
