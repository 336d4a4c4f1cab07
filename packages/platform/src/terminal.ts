/** Text for a person at a terminal. A separate entry point, like `error-texts.ts`. */

/** Control characters, line separators, and the characters that change the direction of text. */
const UNPRINTABLE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu

/** Escapes, as `\u001b`, whatever could move the cursor or forge a line. */
export function printable(text: string): string {
  return text.replace(UNPRINTABLE, (found) => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** Whether output to a terminal may be coloured (https://no-color.org). */
export function allowsColor(env: Readonly<Record<string, string | undefined>>): boolean {
  return !env['NO_COLOR'] && env['TERM'] !== 'dumb'
}

/** Parameters of the SGR escape sequence. */
export const Style = { bold: 1, dim: 2, red: 31, green: 32, yellow: 33 } as const

export function styled(text: string, style: number, hasColor: boolean): string {
  return hasColor ? `\x1b[${style}m${text}\x1b[0m` : text
}

const LEVEL_STYLES: Readonly<Record<string, number>> = {
  debug: Style.dim,
  info: Style.green,
  warn: Style.yellow,
}

/** Fields that are shown below the line, because they are long or must not be missed. */
const BLOCKS = ['advice', 'stacktrace']

/**
 * Converts a log line in zap's JSON format to `15:04:05.000 INFO  message  name=value`, in local time. Omits the
 * caller and empty fields.
 *
 * @param matters returns false for further fields to omit
 */
export function readableLogLine(
  json: string,
  hasColor: boolean,
  matters = (_name: string, _value: string): boolean => true,
): string {
  const { level, ts, caller: _caller, msg, ...fields } = JSON.parse(json) as Record<string, unknown>
  const dim = (text: string): string => styled(text, Style.dim, hasColor)
  const severity = String(level)
  const label = styled(severity.toUpperCase().padEnd(5), LEVEL_STYLES[severity] ?? Style.red, hasColor)
  let line = `${dim(timeOfDay(String(ts)))} ${label} ${printable(String(msg))}`
  let below = ''
  for (const [name, value] of Object.entries(fields)) {
    const text = textOf(value)
    if (text === '' || !matters(name, text)) continue
    if (BLOCKS.includes(name)) for (const part of text.split('\n')) below += `    ${printable(part)}\n`
    else
      line += `  ${dim(`${printable(name)}=`)}${printable(typeof value === 'string' ? quoted(text) : text)}`
  }
  return `${line}\n${below}`
}

function timeOfDay(timestamp: string): string {
  // oxlint-disable-next-line no-restricted-globals -- the calendar of a given time, not the clock
  const date = new Date(timestamp)
  return `${date.toTimeString().slice(0, 8)}.${String(date.getMilliseconds()).padStart(3, '0')}`
}

function textOf(value: unknown): string {
  if (typeof value === 'string') return value
  const isList = Array.isArray(value) && value.every((item) => typeof item === 'string')
  return isList ? value.map(quoted).join(',') : JSON.stringify(value)
}

function quoted(text: string): string {
  return /\s|^"/.test(text) ? JSON.stringify(text) : text
}
