/** Bytes that are lent for the duration of a call, and reused afterwards. A receiver copies what it keeps. */
export type Borrowed<Bytes extends Uint8Array = Uint8Array> = Bytes

/** Set by the test runner, for every process that it starts. */
const isPoisoning = process.env['TEST_POISON_BUFFERS'] === '1'

const POISON = 0xdb

/**
 * Ends a loan of `bytes[start, end)`. Call it wherever a buffer is recycled. In tests it overwrites the bytes, so that
 * a view that was kept fails in every run instead of showing another client's data under load.
 */
export function endLoan(bytes: Uint8Array, start?: number, end?: number): void {
  if (isPoisoning) Uint8Array.prototype.fill.call(bytes, POISON, start, end)
}
