/** Locale-aware formatting of numbers, sizes and times. */
import { language } from './words.ts'

const integers = new Intl.NumberFormat(language, { maximumFractionDigits: 0 })
const rates = new Intl.NumberFormat(language, { maximumSignificantDigits: 2 })
const times = new Intl.RelativeTimeFormat(language, { numeric: 'auto', style: 'short' })

export function count(value: number): string {
  return integers.format(value)
}

export function rate(value: number): string {
  return value >= 10 ? integers.format(value) : rates.format(value)
}

const UNITS = ['byte', 'kilobyte', 'megabyte', 'gigabyte', 'terabyte'] as const

/** Formats a size in decimal units. */
export function size(bytes: number): string {
  const power = bytes < 1000 ? 0 : Math.min(Math.floor(Math.log10(bytes) / 3), UNITS.length - 1)
  const format = { style: 'unit', unit: UNITS[power]!, maximumSignificantDigits: 3 } as const
  const unitDisplay = power === 0 ? 'long' : 'short'
  return new Intl.NumberFormat(language, { ...format, unitDisplay }).format(bytes / 1000 ** power)
}

const STEPS = [
  [60, 'second'],
  [60, 'minute'],
  [24, 'hour'],
  [Infinity, 'day'],
] as const

/** Formats a relative time, such as "5 min. ago". */
export function ago(seconds: number): string {
  let left = seconds
  for (const [length, unit] of STEPS) {
    if (left < length) return times.format(-Math.round(left), unit)
    left /= length
  }
  return ''
}

/** Formats a short duration, such as "2.5 ms" or "1.2 s". The symbols are the same in both languages. */
export function duration(ms: number): string {
  return ms < 1000 ? `${rate(ms)} ms` : `${rate(ms / 1000)} s`
}

const clock = new Intl.DateTimeFormat(language, { timeStyle: 'medium', hourCycle: 'h23' })

export function timeOfDay(unixMs: number): string {
  return clock.format(unixMs)
}

const days = new Intl.DateTimeFormat(language, { dateStyle: 'medium' })

export function day(unixMs: number): string {
  return days.format(unixMs)
}

/** Rounds down, so that a threshold is never shown before it is reached. */
export function percent(share: number): string {
  return `${Math.floor(100 * share)}%`
}
