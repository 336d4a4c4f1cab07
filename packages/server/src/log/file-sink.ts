// oxlint-disable-next-line no-restricted-imports -- the log is not part of the member's state
import { closeSync, openSync, writeSync } from 'node:fs'
import { messageOf } from '@etcd-ts/platform'
import { ConfigError } from '../config/diagnostics.ts'
import type { Sink } from './sink.ts'

/** Appends to a file, which external tools may move or truncate. A line that cannot be written is dropped. */
export function openFileSink(path: string): Sink {
  let fd: number | undefined
  try {
    fd = openSync(path, 'a')
  } catch (error) {
    throw cannotOpen(path, error)
  }
  return {
    write: (line) => {
      try {
        if (fd !== undefined) writeSync(fd, line)
      } catch {
        // A logging failure cannot itself be logged.
      }
    },
    flush: () => {},
    close: () => {
      if (fd !== undefined) closeSync(fd)
      fd = undefined
    },
  }
}

export function cannotOpen(path: string, error: unknown): ConfigError {
  const reason = /^E[A-Z]+: ([^,]*)/.exec(messageOf(error))?.[1] ?? messageOf(error)
  return new ConfigError(`couldn't open sink "${path}": open ${path}: ${reason}`, { cause: error })
}
