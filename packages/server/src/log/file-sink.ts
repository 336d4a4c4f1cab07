// oxlint-disable-next-line no-restricted-imports -- the log is not part of the member's state
import { closeSync, openSync, writeSync } from 'node:fs'
import { messageOf } from '@etcd-ts/platform'
import { ConfigError } from '../config/diagnostics.ts'
import type { Sink } from './sink.ts'

/** Appends to a file, which other programs may move or truncate. A line is lost if the disk refuses it. */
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
        // There is no place left to report this.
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
