import { isatty } from 'node:tty'
import { type Clock, StreamSink } from '@etcd-ts/platform'
import { allowsColor, readableLogLine } from '@etcd-ts/platform/terminal'
import type { LogSettings } from '../config/log-settings.ts'

const DESCRIPTORS: ReadonlyMap<string, number> = new Map([
  ['default', 2],
  ['stderr', 2],
  ['/dev/stderr', 2],
  ['stdout', 1],
  ['/dev/stdout', 1],
])

/** The descriptor of an entry of `--log-outputs` that gets readable text: a terminal, if no format was asked for. */
export function terminalOf(output: string, { format }: Pick<LogSettings, 'format'>): number | undefined {
  const descriptor = DESCRIPTORS.get(output)
  return format === 'auto' && descriptor !== undefined && isatty(descriptor) ? descriptor : undefined
}

/** Returns a converter from JSON lines. It shows the IDs that most lines repeat only when they change. */
export function readableLines(): (line: string) => string {
  const hasColor = allowsColor(process.env)
  const ids = new Map([
    ['cluster-id', ''],
    ['local-member-id', ''],
  ])
  const matters = (name: string, value: string): boolean => {
    if (ids.get(name) === value) return false
    if (ids.has(name)) ids.set(name, value)
    return true
  }
  return (line) => readableLogLine(line, hasColor, matters)
}

/** Shows text among the readable log lines of level `info`. Other outputs do not get it. */
export function writeToTerminal(settings: LogSettings, clock: Clock, text: string): void {
  const descriptor = settings.outputs.map((output) => terminalOf(output, settings)).find(Boolean)
  if (descriptor === undefined || (settings.level !== 'debug' && settings.level !== 'info')) return
  const sink = new StreamSink(descriptor, clock, () => undefined)
  sink.write(text)
  sink.flush()
  sink.close()
}
