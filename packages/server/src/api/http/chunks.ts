/**
 * Frames HTTP/1.1 chunks (RFC 9112, 7.1). etcd sends a large response, and each message of a stream, as one chunk, and some
 * clients parse chunks instead of bodies or lines. node:http cannot do that: it needs a whole chunk in memory, and its newer
 * releases join the writes of a tick.
 */
import type { HttpResponse } from './messages.ts'

/** As in Go's server, a longer body has no Content-Length in HTTP/1. */
export const SIZED_BODY_BYTES_MAX = 2048

const CHUNK_END = '\r\n'

function chunkStart(bytes: number): string {
  return `${bytes.toString(16)}\r\n`
}

/** Writes `text` as one chunk, if the response has chunks. Its headers must have been written. @returns see `HttpResponse.write` */
export function writeChunk(response: HttpResponse, text: string): boolean {
  if (response.chunkedEncoding !== true) return response.write(text)
  return writeUnframed(response, chunkStart(Buffer.byteLength(text)) + text + CHUNK_END)
}

/** One chunk of known size, which is written in parts. A response that has no chunks gets the parts alone. */
export class LongChunk {
  readonly #response: HttpResponse
  #bytesLeft: number

  /** @param response its headers must have been written */
  constructor(response: HttpResponse, bytes: number) {
    this.#response = response
    this.#bytesLeft = bytes
    if (response.chunkedEncoding === true) writeUnframed(response, chunkStart(bytes))
  }

  /** @returns see `HttpResponse.write` */
  write(text: string): boolean {
    if (this.#response.chunkedEncoding !== true) return this.#response.write(text)
    this.#bytesLeft -= Buffer.byteLength(text)
    return writeUnframed(this.#response, text)
  }

  /** Writes the last part. @throws Error if the parts do not add up to the chunk's size */
  end(text: string): boolean {
    if (this.#response.chunkedEncoding !== true) return this.#response.write(text)
    if (this.#bytesLeft !== Buffer.byteLength(text))
      throw new Error('a response does not have its announced size')
    return writeUnframed(this.#response, text + CHUNK_END)
  }
}

/** Writes to a response with `chunkedEncoding`, which adds no framing to `text`. */
function writeUnframed(response: HttpResponse, text: string): boolean {
  response.chunkedEncoding = false
  const acceptsMore = response.write(text)
  response.chunkedEncoding = true
  return acceptsMore
}
