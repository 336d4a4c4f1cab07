const HEAD_END = Buffer.from('\r\n\r\n')
const HEAD_BYTES_MAX = 64 * 1024

/** What the scanned bytes contain: nothing conclusive yet, complete anonymous requests, or the sender's id. */
export type ScanResult =
  | { readonly kind: 'incomplete' }
  | { readonly kind: 'anonymous'; readonly bytes: Buffer }
  | { readonly kind: 'from'; readonly id: string; readonly bytes: Buffer }
  | { readonly kind: 'opaque'; readonly bytes: Buffer }

/**
 * Scans the HTTP/1.1 requests at the start of a peer connection until one names its sender in `X-Server-From`; all
 * later requests are from the same member. Some, such as `GET /version`, are anonymous. Anything but HTTP/1.1 is
 * treated as opaque.
 */
export class PeerRequestScanner {
  #held: Buffer[] = []
  #heldBytes = 0
  #bodyBytesLeft = 0

  /** Scans the next chunk. The result includes any buffered bytes that may now be forwarded. */
  push(chunk: Buffer): ScanResult {
    this.#held.push(chunk)
    this.#heldBytes += chunk.length
    const bytes = this.#held.length === 1 ? chunk : Buffer.concat(this.#held, this.#heldBytes)
    this.#held = []
    this.#heldBytes = 0
    let at = Math.min(this.#bodyBytesLeft, bytes.length)
    this.#bodyBytesLeft -= at
    while (at < bytes.length) {
      const end = bytes.indexOf(HEAD_END, at)
      if (end < 0) return this.#hold(bytes, at)
      const head = bytes.toString('latin1', at, end)
      if (!/^[A-Z]+ \S+ HTTP\/1\.1\r\n/.test(head)) return { kind: 'opaque', bytes }
      const id = headerOf(head, 'x-server-from')
      if (id !== undefined) return { kind: 'from', id, bytes }
      // A body of unknown length cannot be skipped.
      if (headerOf(head, 'transfer-encoding') !== undefined) return { kind: 'opaque', bytes }
      const bodyBytes = Number(headerOf(head, 'content-length') ?? 0)
      const bodyAt = end + HEAD_END.length
      at = Math.min(bodyAt + bodyBytes, bytes.length)
      this.#bodyBytesLeft = bodyBytes - (at - bodyAt)
    }
    return { kind: 'anonymous', bytes }
  }

  /** Buffers the incomplete request head that starts at `at`, and returns the bytes before it. */
  #hold(bytes: Buffer, at: number): ScanResult {
    const head = bytes.subarray(at)
    if (head.length > HEAD_BYTES_MAX || !/^[A-Z]*( |$)/.test(head.toString('latin1', 0, 16).slice(0, 8))) {
      return { kind: 'opaque', bytes }
    }
    this.#held = [head]
    this.#heldBytes = head.length
    return at === 0 ? { kind: 'incomplete' } : { kind: 'anonymous', bytes: bytes.subarray(0, at) }
  }
}

function headerOf(head: string, name: string): string | undefined {
  for (const line of head.split('\r\n').slice(1)) {
    const colon = line.indexOf(':')
    if (line.slice(0, colon).toLowerCase() === name) return line.slice(colon + 1).trim()
  }
  return undefined
}
