// Cheap watchers. Events are counted in the receive buffer; only a sample of watchers decodes and verifies them.
import { etcdserverpb } from '@etcd-ts/api'
import { openConnections, framed } from './h2-connection.mjs'

const WATCH = '/etcdserverpb.Watch/Watch'
/** Every n-th watcher verifies its events. */
const SAMPLE = 64
/** The last bytes of a value, which tell the number of its Put, little-endian. */
export const NUMBER_BYTES = 4

const tag = { header: 0x0a, watchId: 0x10, created: 0x18, event: 0x5a }

/** @returns the request to create a watcher, as it is sent */
export function creation(request) {
  return framed(etcdserverpb.WatchRequest.encode({ requestUnion: { case: 'createRequest', value: request } }))
}

export class Watchers {
  #count
  #onEvent
  #connections = []
  #allCreated = undefined
  /** The newest pair that watcher i * SAMPLE has seen. */
  #seen = []
  /** Where the events of the message at hand end. */
  #ends = new Int32Array(1 << 16)
  #at = 0
  created = 0
  /** Events so far. */
  received = 0

  /** @param onEvent called as `onEvent(watcher, number of the Put)` for each event */
  constructor(count, onEvent) {
    this.#count = count
    this.#onEvent = onEvent
  }

  /**
   * Creates the watchers, spread evenly over streams, and these over connections; resolves when the server has
   * confirmed them all.
   *
   * @param requestOf what `creation` made for a watcher
   */
  async open(port, { streams, connections, requestOf }) {
    const confirmed = new Promise((resolve) => (this.#allCreated = resolve))
    this.#connections = await openConnections(port, connections)
    const perStream = this.#count / streams
    for (let i = 0; i < streams; i++) {
      const first = i * perStream
      const stream = this.#connections[i % connections].call(WATCH)
      stream.onMessage = (buffer, from, to) => this.#receive(first, buffer, from, to)
      for (let watcher = first; watcher < first + perStream; watcher++) stream.send(requestOf(watcher))
    }
    await confirmed
  }

  close() {
    for (const connection of this.#connections) connection.close()
  }

  /** @param first the watcher that has id 0 on the stream */
  #receive(first, buffer, from, to) {
    let watchId = 0
    let events = 0
    this.#at = from
    while (this.#at < to) {
      switch (buffer[this.#at++]) {
        case tag.header: {
          const size = this.#varint(buffer)
          this.#at += size
          break
        }
        case tag.watchId:
          watchId = this.#varint(buffer)
          break
        case tag.created:
          this.#at++
          if (++this.created === this.#count) this.#allCreated()
          break
        case tag.event: {
          const size = this.#varint(buffer)
          this.#at += size
          this.#ends[events++] = this.#at
          break
        }
        default: {
          const answer = etcdserverpb.WatchResponse.decode(buffer.subarray(from, to))
          throw new Error(`a watcher was told ${JSON.stringify(answer, (_, value) => String(value))}`)
        }
      }
    }
    const watcher = first + watchId
    this.received += events
    for (let i = 0; i < events; i++) this.#onEvent(watcher, buffer.readUInt32LE(this.#ends[i] - NUMBER_BYTES))
    if (events > 0 && watcher % SAMPLE === 0) this.#check(watcher, buffer.subarray(from, to))
  }

  #varint(buffer) {
    let byte = buffer[this.#at++]
    if (byte < 0x80) return byte
    let value = byte & 0x7f
    for (let unit = 128; byte >= 0x80; unit *= 128) {
      byte = buffer[this.#at++]
      value += (byte & 0x7f) * unit
    }
    return value
  }

  #check(watcher, message) {
    for (const { kv } of etcdserverpb.WatchResponse.decode(message).events) {
      const before = this.#seen[watcher / SAMPLE]
      this.#seen[watcher / SAMPLE] = kv
      if (before === undefined) continue
      const isNext = kv.modRevision > before.modRevision
      const missesNone = kv.version === before.version + 1 || Buffer.compare(kv.key, before.key) !== 0
      if (!isNext || !missesNone) {
        throw new Error(
          `watcher ${watcher} saw version ${kv.version} of revision ${kv.modRevision} after ${before.version} of ${before.modRevision}`,
        )
      }
    }
  }
}
