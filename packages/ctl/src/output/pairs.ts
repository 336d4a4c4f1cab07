import type { mvccpb } from '@etcd-ts/api'

const NEWLINE = Buffer.from('\n')

export interface PairOptions {
  readonly hex: boolean
  readonly valuesOnly?: boolean
}

/** Keys and values in the simple format, each on its own line. */
export function pairLines(
  pairs: readonly mvccpb.KeyValue[],
  { hex, valuesOnly = false }: PairOptions,
): Uint8Array {
  const parts: Uint8Array[] = []
  for (const { key, value } of pairs) {
    if (!valuesOnly) parts.push(...textLine(key, hex))
    parts.push(...textLine(value, hex))
  }
  return Buffer.concat(parts)
}

/** A line with bytes as they are, or each as `\xNN`. */
export function textLine(bytes: Uint8Array, hex: boolean): [line: Uint8Array, newline: Uint8Array] {
  return [hex ? hexBytes(bytes) : bytes, NEWLINE]
}

export function hexBytes(bytes: Uint8Array): Uint8Array {
  const digits = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('hex')
  return Buffer.from(digits.replace(/../g, '\\x$&'), 'latin1')
}
