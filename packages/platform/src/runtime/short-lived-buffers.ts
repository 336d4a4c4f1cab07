/**
 * V8 collects the young generation only after 32 MiB of buffers, however many of them are dead. That is more than a small
 * heap may grow, so a full collection follows each time, and costs twenty times as much. Collecting earlier avoids it.
 */
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

const COLLECT_AFTER_BYTES = 12 * 1024 * 1024

export type Collect = (options?: { type: 'minor' | 'major'; flavor?: 'last-resort' }) => void

let bytesUntilCollection = Infinity
let collect: Collect | undefined

/** Lets the functions below start collections. They affect the whole process, so this is for the program that owns it. */
export function collectShortLivedBuffers(): void {
  bytesUntilCollection = COLLECT_AFTER_BYTES
}

/** Returns a buffer with memory of its own and arbitrary content, for data that is garbage within milliseconds. */
export function allocateShortLived(length: number): Buffer {
  count(length)
  return Buffer.allocUnsafeSlow(length)
}

/** Passes on chunks from the network that are garbage once the next is requested. */
export async function* shortLivedChunks(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    // Each is a copy of what the socket read into other buffers.
    count(2 * chunk.length)
    yield chunk
  }
}

function count(length: number): void {
  if (bytesUntilCollection < 0) {
    bytesUntilCollection = COLLECT_AFTER_BYTES
    collect ??= exposeCollector()
    collect({ type: 'minor' })
  }
  bytesUntilCollection -= length
}

export function exposeCollector(): Collect {
  setFlagsFromString('--expose-gc')
  const exposed = runInNewContext('gc') as Collect
  setFlagsFromString('--no-expose-gc')
  return exposed
}
