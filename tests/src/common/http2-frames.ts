// The bytes of an HTTP/2 client (RFC 9113), for tests that must not behave as a library would.

export const FrameType = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  windowUpdate: 8,
  continuation: 9,
} as const
export const END_STREAM = 1
export const END_HEADERS = 4
export const FRAME_HEAD_BYTES = 9
const INITIAL_WINDOW_SIZE = 4
const WINDOW_MAX = 0x7fff_ffff

/** Length (24 bits), type, flags, stream, payload. */
export function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(FRAME_HEAD_BYTES)
  head.writeUIntBE(payload.length, 0, 3)
  head[3] = type
  head[4] = flags
  head.writeUInt32BE(stream, 5)
  return Buffer.concat([head, payload])
}

/** The start of a connection that grants unlimited flow-control credit. */
export const OPENING = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  frame(FrameType.settings, 0, 0, Buffer.concat([Buffer.of(0, INITIAL_WINDOW_SIZE), uint32(WINDOW_MAX)])),
  frame(FrameType.windowUpdate, 0, 0, uint32(WINDOW_MAX - 65_535)),
])

/** Literal fields without indexing (RFC 7541, 6.2.2). */
export function headerBlock(headers: readonly (readonly [name: string, value: string])[]): Buffer {
  const text = (value: string): Buffer[] => [
    value.length < 127 ? Buffer.of(value.length) : Buffer.of(127, ...varint(BigInt(value.length - 127))),
    Buffer.from(value, 'latin1'),
  ]
  return Buffer.concat(headers.flatMap(([name, value]) => [Buffer.of(0), ...text(name), ...text(value)]))
}

/** A message with its gRPC prefix. */
export function grpcMessage(message: Uint8Array): Buffer {
  return Buffer.concat([Buffer.of(0), uint32(message.length), message])
}

/** Seven bits per byte, the lowest first, as in HPACK and protobuf. */
export function varint(value: bigint): number[] {
  return value < 128n ? [Number(value)] : [Number(value & 127n) | 128, ...varint(value >> 7n)]
}

export function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}
