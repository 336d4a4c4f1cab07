import { type Clock, StreamSink } from '@etcd-ts/platform'
import { isLogFile, type LogSettings } from '../config/log-settings.ts'
import { FileSink, openLogFile, redirectedFile } from './file-sink.ts'
import { RotatingFile } from './rotating-file.ts'
import { fanOut, type Sink } from './sink.ts'
import { SpecialFile } from './special-file.ts'
import { readableLines, terminalOf } from './terminal.ts'

export type { Sink } from './sink.ts'

const STDOUT = 1
const STDERR = 2

/** `onDropped` gets the number of lines lost to a slow reader. @throws ConfigError if a file cannot be opened */
export function openSink(settings: LogSettings, clock: Clock, onDropped: (lines: number) => void): Sink {
  const names = new Set(settings.outputs.map((output) => (output === 'default' ? 'stderr' : output)))
  const open = (name: string): Sink => {
    if (isLogFile(name)) {
      const special = SpecialFile.at(name)
      if (special !== undefined) return new StreamSink(special, clock, onDropped)
      const { rotation } = settings
      return new FileSink(
        rotation === null ? openLogFile(name) : new RotatingFile(name, rotation, clock),
        onDropped,
      )
    }
    const fd = name === 'stdout' ? STDOUT : STDERR
    const file = redirectedFile(fd)
    const stream = file === undefined ? new StreamSink(fd, clock, onDropped) : new FileSink(file, onDropped)
    return name === 'systemd/journal' && process.env['JOURNAL_STREAM'] !== undefined
      ? converting(stream, withPriority)
      : stream
  }
  return fanOut(
    [...names].map((name) =>
      terminalOf(name, settings) !== undefined ? converting(open(name), readableLines()) : open(name),
    ),
  )
}

const priorities: Readonly<Record<string, number>> = {
  debug: 7,
  info: 6,
  warn: 4,
  error: 3,
  panic: 2,
  fatal: 2,
}

/** Prefixes each line with its syslog priority, as in `<6>`, which journald parses. */
function withPriority(line: string): string {
  const [, json, console] = /^{"level":"(\w+)"|^\S+\t(\w+)\t/.exec(line) ?? []
  return `<${priorities[json ?? console ?? ''] ?? 6}>${line}`
}

function converting(sink: Sink, convert: (line: string) => string): Sink {
  return {
    write: (line) => sink.write(convert(line)),
    setBlocking: (isBlocking) => sink.setBlocking?.(isBlocking),
    flush: () => sink.flush(),
    close: () => sink.close(),
  }
}
