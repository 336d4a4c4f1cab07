import { HpackDecoder } from '@etcd-ts/grpc'
import { END_HEADERS, END_STREAM, FRAME_HEAD_BYTES, FrameType } from '../common/http2-frames.ts'

/** Follows the frames that an HTTP/2 server sends. */
export class Http2Responses {
  hasBegun = false
  readonly endedStreams = new Set<number>()
  readonly #decoder = new HpackDecoder(Infinity)
  #block: Buffer[] = []
  #rest: Buffer = Buffer.alloc(0)

  /** @returns the values of the headers and trailers that `chunk` completes */
  push(chunk: Buffer): string[] {
    const values: string[] = []
    let bytes = Buffer.concat([this.#rest, chunk])
    while (bytes.length >= FRAME_HEAD_BYTES) {
      const end = FRAME_HEAD_BYTES + bytes.readUIntBE(0, 3)
      if (end > bytes.length) break
      const [type, flags] = [bytes[3]!, bytes[4]!]
      const isResponse = type === FrameType.headers || type === FrameType.data
      this.hasBegun ||= isResponse
      if (type === FrameType.reset || (isResponse && (flags & END_STREAM) !== 0))
        this.endedStreams.add(bytes.readUInt32BE(5))
      if (type === FrameType.headers || type === FrameType.continuation) {
        this.#block.push(bytes.subarray(FRAME_HEAD_BYTES, end))
        if ((flags & END_HEADERS) !== 0) values.push(...this.#decodeBlock())
      }
      bytes = bytes.subarray(end)
    }
    this.#rest = bytes
    return values
  }

  #decodeBlock(): string[] {
    const block = Buffer.concat(this.#block)
    this.#block = []
    this.#decoder.decode(block, 0, block.length)
    return this.#decoder.fields.slice(0, this.#decoder.count).map(({ value }) => value)
  }
}
