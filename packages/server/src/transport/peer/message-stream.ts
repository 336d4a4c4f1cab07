/**
 * Codec of the `message` stream, which can carry any message type. A frame is an 8-byte big-endian length followed by
 * a `raftpb.Message`. A `MsgHeartbeat` whose sender and recipient are both 0 is a link heartbeat.
 */
import { type Message, MessageType, newMessage } from '@etcd-ts/raft'
import { raftpb } from '@etcd-ts/api'
import { ChunkReader } from './chunk-reader.ts'
import type { FrameBuffer } from './frame-buffer.ts'
import {
  MESSAGE_BYTES_MAX,
  checkMessage,
  decodeMessage,
  detachMessage,
  isLinkHeartbeat,
} from './message-check.ts'

const linkHeartbeat = newMessage(MessageType.MsgHeartbeat, 0n)

export class MessageEncoder {
  linkHeartbeat(out: FrameBuffer): void {
    this.encode(linkHeartbeat, out)
  }

  encode(message: Message, out: FrameBuffer): void {
    const size = raftpb.Message.encodedSize(message)
    out.reserve(8 + size)
    out.writeUint64(size)
    out.at = raftpb.Message.write(message, out.bytes, out.at)
  }
}

export class MessageDecoder {
  readonly #onMessage: (message: Message) => void
  readonly #reader = new ChunkReader()
  /** Size of the next message, or -1 until its length prefix has arrived. */
  #sizeBytes = -1

  constructor(onMessage: (message: Message) => void) {
    this.#onMessage = onMessage
  }

  /** `chunk` may be reused once this returns. After a ProtocolError, close the stream. */
  push(chunk: Uint8Array): void {
    const reader = this.#reader
    reader.push(chunk)
    for (;;) {
      if (this.#sizeBytes < 0) {
        if (!reader.need(8)) return
        this.#sizeBytes = reader.takeUint64(MESSAGE_BYTES_MAX)
      }
      if (!reader.need(this.#sizeBytes)) return
      const start = reader.at
      reader.at += this.#sizeBytes
      this.#sizeBytes = -1
      const message = decodeMessage(reader.bytes, start, reader.at)
      if (isLinkHeartbeat(message)) continue
      checkMessage(message)
      if (!reader.isCopy) detachMessage(message)
      this.#onMessage(message)
    }
  }
}
