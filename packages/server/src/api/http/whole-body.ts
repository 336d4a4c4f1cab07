import type { IncomingMessage } from 'node:http'
import { unpooledConcat } from '@etcd-ts/platform/unpooled'
import type { HttpRequest } from './messages.ts'

/** A sender can make each chunk a single byte, so this many are merged into one. */
const LOOSE_CHUNKS_MAX = 64

/** An HTTP request or response body exceeded its size limit. */
export class BodyTooLargeError extends Error {
  override readonly name = 'BodyTooLargeError'
}

/**
 * Buffers a whole body. It uses events, which cost half as much as async iteration.
 *
 * @param onBody receives the body, or undefined as soon as it exceeds `bytesMax`; not called if the sender
 *   disconnects
 */
export function collectBody(
  message: HttpRequest,
  bytesMax: number,
  onBody: (body: Buffer | undefined) => void,
): void {
  const chunks: Buffer[] = []
  let bytes = 0
  let merged = 0
  message.on('data', (chunk: Buffer) => {
    bytes += chunk.length
    if (bytes <= bytesMax) {
      if (chunks.push(chunk) - merged === LOOSE_CHUNKS_MAX)
        chunks.push(unpooledConcat(chunks.splice(merged++)))
    } else if (bytes - chunk.length <= bytesMax) {
      chunks.length = 0
      onBody(undefined)
    }
  })
  message.on('end', () => {
    if (bytes <= bytesMax) onBody(chunks.length === 1 ? chunks.pop() : Buffer.concat(chunks.splice(0)))
  })
}

/** @throws BodyTooLargeError, or Error if the connection closes before the body ends */
export function readBody(message: IncomingMessage, bytesMax: number): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    collectBody(message, bytesMax, (body) => {
      if (body === undefined) reject(new BodyTooLargeError('the body is too large'))
      else resolve(body)
    })
    message.once('error', reject)
    // A no-op if the promise has already settled.
    message.once('close', () => reject(new Error('unexpected EOF')))
  })
}
