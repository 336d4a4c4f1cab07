// oxlint-disable no-restricted-globals -- of Date only the calendar is used, never the present

const NS_PER_SECOND = 1_000_000_000n
const TIME = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9})\d*)?(Z|[+-]\d\d:\d\d)$/

/** Formats nanoseconds since the epoch as RFC 3339 in UTC, without trailing zeros in the fraction. */
export function formatTime(ns: bigint): string {
  const fraction = ((ns % NS_PER_SECOND) + NS_PER_SECOND) % NS_PER_SECOND
  const text = new Date(Number((ns - fraction) / 1_000_000n)).toISOString().slice(0, 19)
  if (fraction === 0n) return `${text}Z`
  return `${text}.${fraction.toString().padStart(9, '0').replace(/0+$/, '')}Z`
}

/** @returns nanoseconds since the epoch, or undefined if `text` is not an RFC 3339 time */
export function parseTime(text: string): bigint | undefined {
  const [, seconds, fraction = '', zone] = TIME.exec(text) ?? []
  const ms = Date.parse(`${seconds}${zone}`)
  if (Number.isNaN(ms)) return undefined
  return BigInt(ms) * 1_000_000n + BigInt(fraction.padEnd(9, '0'))
}
