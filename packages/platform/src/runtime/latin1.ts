/**
 * Node does not document this method. It works on any Uint8Array, whereas `toString` needs a Buffer, and creating one
 * costs more than the conversion.
 */
const { latin1Slice } = Buffer.prototype as unknown as {
  readonly latin1Slice: (this: Uint8Array, start: number, end: number) => string
}

/** Converts `bytes[start, end)` to a string with one character per byte. Such strings sort like the bytes. */
export function latin1(bytes: Uint8Array, start = 0, end = bytes.length): string {
  return latin1Slice.call(bytes, start, end)
}
