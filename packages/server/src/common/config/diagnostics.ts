import { editDistance } from '@etcd-ts/api'
import { errorCode, messageOf } from '@etcd-ts/platform'

export { ConfigError } from '@etcd-ts/data-dir'

export type NoteField = string | number | boolean | readonly string[]

/** A log line that is held back until the configuration has been parsed and the log can be opened. */
export interface Note {
  readonly level: 'info' | 'warn' | 'error' | 'fatal'
  readonly message: string
  readonly fields: Readonly<Record<string, NoteField>>
}

export function note(level: Note['level'], message: string, fields: Note['fields'] = {}): Note {
  return { level, message, fields }
}

/** Extracts `no such file or directory` from `ENOENT: no such file or directory, open 'x'`. */
export function systemErrorText(error: unknown): string {
  if (errorCode(error) === 'EISDIR') return 'is a directory'
  return /^E[A-Z]+: ([^,]*)/.exec(messageOf(error))?.[1] ?? messageOf(error)
}

/** The closest name by edit distance, for "did you mean" hints; undefined if none is close. */
export function nearestName(unknown: string, names: Iterable<string>): string | undefined {
  let nearest: string | undefined
  // Beyond one edit per four characters, a suggestion would be arbitrary.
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

/** The error message for a setting that must not be ignored. */
export function useInstead(name: string, replacement: string): string {
  return `${name} is not supported; use ${replacement} instead`
}
