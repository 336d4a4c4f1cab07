import type { Reporter } from '@etcd-ts/data-dir'
import { logLine } from './environment.ts'
import type { Io } from '../process/io.ts'

export function loggerOf(io: Io): Reporter {
  return {
    info: (message, fields) => logLine(io, 'info', message, fields),
    warn: (message, fields) => logLine(io, 'warn', message, fields),
  }
}
