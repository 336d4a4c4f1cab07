import { setImmediate } from 'node:timers/promises'
import { crc32c } from '@etcd-ts/platform'

/**
 * The CRC-32C of an encoded `MsgSnap`, in decimal. The message holds the membership and the v2 store, and the receiver
 * stores them under a new checksum. etcd neither sends nor reads this header.
 */
export const CHECKSUM_HEADER = 'x-etcd-ts-message-crc'

const SLICE_BYTES = 1024 * 1024

/** Returns the value of the header. A large v2 store takes several event-loop iterations. */
export async function checksumOf(chunks: readonly Uint8Array[]): Promise<string> {
  let crc = 0
  for (const chunk of chunks) {
    for (let at = 0; at < chunk.length; at += SLICE_BYTES) {
      if (at > 0) await setImmediate()
      crc = crc32c(chunk, at, Math.min(at + SLICE_BYTES, chunk.length), crc)
    }
  }
  return String(crc)
}
