/** Works with every Uint8Array. `toString` needs a Buffer, and making one costs more than reading its text. */
const { latin1Slice } = Buffer.prototype as unknown as {
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string
}

/** Turns `bytes[start, end)` into a string with one character for each byte. Such strings have the same order as the bytes. */
export function latin1(bytes: Uint8Array, start = 0, end = bytes.length): string {
  return latin1Slice.call(bytes, start, end)
}
