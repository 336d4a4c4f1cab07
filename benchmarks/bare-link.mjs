// The protocol of bare-cluster.mjs: frames with a length, a kind and an id.
export const Kind = { join: 0, put: 1, get: 2, append: 3, confirm: 4, done: 5 }
const HEADER_BYTES = 9

/** Sends the frames of one event-loop iteration with one write, and never copies a payload. */
export class Link {
  #socket
  #chunks = []
  #bytes = 0
  #header

  /** @param receive called with the link, and with a frame's kind, id and payload, which is a list of buffers */
  constructor(socket, receive) {
    this.#socket = socket.setNoDelay(true).on('error', () => socket.destroy())
    socket.on('data', (chunk) => {
      this.#chunks.push(chunk)
      this.#bytes += chunk.length
      while (this.#bytes >= (this.#header?.readUInt32LE() ?? HEADER_BYTES)) {
        const header = this.#header
        this.#header = header === undefined ? Buffer.concat(this.#take(HEADER_BYTES)) : undefined
        if (header !== undefined)
          receive(this, header[4], header.readUInt32LE(5), this.#take(header.readUInt32LE()))
      }
    })
  }

  send(kind, id, parts) {
    const socket = this.#socket
    if (socket.writableCorked === 0) {
      socket.cork()
      setImmediate(() => socket.uncork())
    }
    const header = Buffer.allocUnsafe(HEADER_BYTES)
    header.writeUInt32LE(parts.reduce((sum, { length }) => sum + length, 0))
    header[4] = kind
    header.writeUInt32LE(id, 5)
    socket.write(header)
    for (const part of parts) socket.write(part)
  }

  #take(bytes) {
    const parts = []
    this.#bytes -= bytes
    for (let left = bytes; left > 0; left -= parts.at(-1).length) {
      const chunk = this.#chunks.shift()
      parts.push(chunk.subarray(0, left))
      if (chunk.length > left) this.#chunks.unshift(chunk.subarray(left))
    }
    return parts
  }
}
