// A minimal gRPC client that leaves the CPU to the server. It scans HTTP/2 frames (RFC 9113) for DATA, replenishes
// flow-control windows, and delivers messages without copying. It ignores headers, so a failed call shows only as a
// missing message.
import { once } from 'node:events'
import { connect } from 'node:net'

const FRAME_HEADER = 9
const MESSAGE_PREFIX = 5
const type = {
  data: 0,
  headers: 1,
  resetStream: 3,
  settings: 4,
  ping: 6,
  goAway: 7,
  windowUpdate: 8,
}
const END_STREAM = 1
const ACK = 1
const END_HEADERS = 4
const INITIAL_WINDOW_SIZE = 4
/** Bytes that the server may send on one stream, and on all of a connection, before it must wait for us. */
const STREAM_WINDOW = 2 ** 20
const CONNECTION_WINDOW = 2 ** 24
const FIRST_WINDOW = 65535

function frame(kind, flags, streamId, payload) {
  const bytes = Buffer.allocUnsafe(FRAME_HEADER + payload.length)
  bytes.writeUIntBE(payload.length, 0, 3)
  bytes[3] = kind
  bytes[4] = flags
  bytes.writeUInt32BE(streamId, 5)
  payload.copy(bytes, FRAME_HEADER)
  return bytes
}

function uint32(value) {
  const bytes = Buffer.allocUnsafe(4)
  bytes.writeUInt32BE(value)
  return bytes
}

/** A header field as an HPACK literal that is not indexed, of a name in the static table (RFC 7541, 6.2.2). */
function literal(nameIndex, value) {
  const name = nameIndex < 15 ? [nameIndex] : [15, nameIndex - 15]
  return Buffer.from([...name, value.length, ...Buffer.from(value)])
}

const teTrailers = Buffer.from([0, 2, ...Buffer.from('te'), 8, ...Buffer.from('trailers')])

function requestHeaders(path, authority) {
  const postOverHttp = Buffer.from([0x83, 0x86])
  return Buffer.concat([
    postOverHttp,
    literal(4, path),
    literal(1, authority),
    literal(31, 'application/grpc'),
    teTrailers,
  ])
}

/** Opens `count` connections. */
export function openConnections(port, count) {
  return Promise.all(Array.from({ length: count }, () => Connection.open(port)))
}

/** @returns `message` behind its gRPC prefix, as `Stream.send` takes it */
export function framed(message) {
  return Buffer.concat([Buffer.from([0]), uint32(message.length), message])
}

/** One call. Its owner sets `onMessage(buffer, from, to)` and, when the server may end the call, `onEnd()`. */
class Stream {
  #connection
  #id
  onMessage = undefined
  onEnd = undefined
  /** The remaining send window. */
  window
  #unacknowledged = 0
  /** The chunks of an incomplete message. */
  #pieces = []
  #held = 0
  #wanted = 0

  constructor(connection, id, window) {
    this.#connection = connection
    this.#id = id
    this.window = window
  }

  /** @param bytes of `framed`; not changed, so the same may be sent again and again */
  send(bytes, { end = false } = {}) {
    this.#connection.sendData(this, frame(type.data, end ? END_STREAM : 0, this.#id, bytes))
  }

  receive(buffer, from, to) {
    this.#unacknowledged += to - from
    if (this.#unacknowledged >= STREAM_WINDOW / 2) {
      this.#connection.write(frame(type.windowUpdate, 0, this.#id, uint32(this.#unacknowledged)))
      this.#unacknowledged = 0
    }
    if (this.#held > 0) {
      this.#hold(buffer, from, to)
      if (this.#held < this.#wanted) return
      buffer = Buffer.concat(this.#pieces)
      from = 0
      to = buffer.length
      this.#pieces = []
      this.#held = 0
    }
    while (from < to) {
      const size = to - from < MESSAGE_PREFIX ? 0 : buffer.readUInt32BE(from + 1)
      const end = from + MESSAGE_PREFIX + size
      if (end > to) {
        this.#wanted = MESSAGE_PREFIX + size
        this.#hold(buffer, from, to)
        return
      }
      this.onMessage(buffer, from + MESSAGE_PREFIX, end)
      from = end
    }
  }

  #hold(buffer, from, to) {
    this.#pieces.push(buffer.subarray(from, to))
    this.#held += to - from
  }
}

/** One connection to 127.0.0.1. Any error on it is uncaught, and terminates the process. */
export class Connection {
  #socket
  #authority
  #streams = new Map()
  #nextId = 1
  #blocks = new Map()
  #rest = undefined
  #out = []
  #unacknowledged = 0
  #window = FIRST_WINDOW
  #streamWindow = FIRST_WINDOW
  /** DATA that waits for a window, in order. */
  #waiting = []
  #closed = false

  static async open(port) {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true })
    await once(socket, 'connect')
    return new Connection(socket, `127.0.0.1:${port}`)
  }

  constructor(socket, authority) {
    this.#socket = socket
    this.#authority = authority
    socket.on('data', (chunk) => this.#receive(chunk))
    socket.on('close', () => {
      if (!this.#closed) throw new Error('the server closed a connection')
    })
    const settings = Buffer.concat([Buffer.from([0, INITIAL_WINDOW_SIZE]), uint32(STREAM_WINDOW)])
    this.write(Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'))
    this.write(frame(type.settings, 0, 0, settings))
    this.write(frame(type.windowUpdate, 0, 0, uint32(CONNECTION_WINDOW - FIRST_WINDOW)))
  }

  /** Begins a call of `path`. */
  call(path) {
    const id = this.#nextId
    this.#nextId += 2
    const stream = new Stream(this, id, this.#streamWindow)
    this.#streams.set(id, stream)
    let block = this.#blocks.get(path)
    if (block === undefined) this.#blocks.set(path, (block = requestHeaders(path, this.#authority)))
    this.write(frame(type.headers, END_HEADERS, id, block))
    return stream
  }

  close() {
    this.#closed = true
    this.#socket.destroy()
  }

  /** Coalesces the writes of one event-loop iteration. */
  write(bytes) {
    if (this.#out.length === 0) process.nextTick(() => this.#flush())
    this.#out.push(bytes)
  }

  #flush() {
    const out = this.#out
    this.#out = []
    if (!this.#closed) this.#socket.write(out.length === 1 ? out[0] : Buffer.concat(out))
  }

  sendData(stream, bytes) {
    this.#waiting.push({ stream, bytes })
    if (this.#waiting.length === 1) this.#sendWaiting()
  }

  #sendWaiting() {
    let sent = 0
    for (const { stream, bytes } of this.#waiting) {
      const size = bytes.length - FRAME_HEADER
      if (size > this.#window || size > stream.window) break
      this.#window -= size
      stream.window -= size
      this.write(bytes)
      sent++
    }
    this.#waiting.splice(0, sent)
  }

  #receive(chunk) {
    const buffer = this.#rest === undefined ? chunk : Buffer.concat([this.#rest, chunk])
    let at = 0
    while (buffer.length - at >= FRAME_HEADER) {
      const from = at + FRAME_HEADER
      const to = from + buffer.readUIntBE(at, 3)
      if (to > buffer.length) break
      this.#receiveFrame(buffer, at, from, to)
      at = to
    }
    this.#rest = at < buffer.length ? buffer.subarray(at) : undefined
    if (this.#unacknowledged >= CONNECTION_WINDOW / 2) {
      this.write(frame(type.windowUpdate, 0, 0, uint32(this.#unacknowledged)))
      this.#unacknowledged = 0
    }
  }

  #receiveFrame(buffer, at, from, to) {
    const flags = buffer[at + 4]
    const id = buffer.readUInt32BE(at + 5)
    switch (buffer[at + 3]) {
      case type.data:
        this.#unacknowledged += to - from
        this.#streams.get(id).receive(buffer, from, to)
        if (flags & END_STREAM) this.#end(id)
        break
      case type.headers:
        if (flags & END_STREAM) this.#end(id)
        break
      case type.resetStream:
        throw new Error(`the server reset a call with error ${buffer.readUInt32BE(from)}`)
      case type.goAway:
        throw new Error(`the server sent GOAWAY: ${buffer.toString('latin1', from + 8, to)}`)
      case type.settings:
        if (!(flags & ACK)) this.#applySettings(buffer, from, to)
        break
      case type.ping:
        if (!(flags & ACK)) this.write(frame(type.ping, ACK, 0, buffer.subarray(from, to)))
        break
      case type.windowUpdate:
        if (id === 0) this.#window += buffer.readUInt32BE(from)
        else if (this.#streams.has(id)) this.#streams.get(id).window += buffer.readUInt32BE(from)
        this.#sendWaiting()
    }
  }

  #applySettings(buffer, from, to) {
    for (let at = from; at < to; at += 6) {
      if (buffer.readUInt16BE(at) !== INITIAL_WINDOW_SIZE) continue
      const size = buffer.readUInt32BE(at + 2)
      for (const stream of this.#streams.values()) stream.window += size - this.#streamWindow
      this.#streamWindow = size
    }
    this.write(frame(type.settings, ACK, 0, Buffer.alloc(0)))
    this.#sendWaiting()
  }

  #end(id) {
    const stream = this.#streams.get(id)
    this.#streams.delete(id)
    if (stream.onEnd === undefined) throw new Error('the server ended a stream')
    stream.onEnd()
  }
}
