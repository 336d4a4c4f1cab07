import { once } from 'node:events'
import { type Socket, connect } from 'node:net'
import { etcdserverpb } from '@etcd-ts/api'
import { type Scope, freeAfter } from '@etcd-ts/testkit'

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'
const FrameType = { data: 0, headers: 1, settings: 4, windowUpdate: 8 } as const
const END_HEADERS = 4
const INITIAL_WINDOW_SIZE = 4
const WINDOW_MAX = 0x7fff_ffff
const STREAM = 1

/**
 * An HTTP/2 client that grants unlimited flow-control credit, opens one watch stream, and never reads. The server has
 * to hold whatever does not fit into the kernel's socket buffers.
 */
export class UnreadConnection {
  readonly socket: Socket

  private constructor(socket: Socket) {
    this.socket = socket
  }

  static async open(scope: Scope, port: number): Promise<UnreadConnection> {
    const socket = connect({ port, host: '127.0.0.1' })
    freeAfter(scope, () => void socket.destroy())
    await once(socket, 'connect')
    socket.pause()
    socket.on('error', () => undefined) // the server may close the connection
    const window = Buffer.alloc(6)
    window.writeUInt16BE(INITIAL_WINDOW_SIZE)
    window.writeUInt32BE(WINDOW_MAX, 2)
    const headers = {
      ':method': 'POST',
      ':scheme': 'http',
      ':path': etcdserverpb.WatchService.Watch.path,
      ':authority': '127.0.0.1',
      'content-type': 'application/grpc',
      te: 'trailers',
    }
    socket.write(PREFACE, 'latin1')
    socket.write(frame(FrameType.settings, 0, 0, window))
    socket.write(frame(FrameType.windowUpdate, 0, 0, uint32(WINDOW_MAX - 65_535)))
    socket.write(frame(FrameType.headers, END_HEADERS, STREAM, headerBlock(headers)))
    return new UnreadConnection(socket)
  }

  send(request: etcdserverpb.WatchRequestInit): void {
    const message = etcdserverpb.WatchRequest.encode(request)
    const prefix = Buffer.alloc(5)
    prefix.writeUInt32BE(message.length, 1)
    this.socket.write(frame(FrameType.data, 0, STREAM, Buffer.concat([prefix, message])))
  }
}

/** Length (24 bits), type, flags, stream, payload (RFC 9113, 4.1). */
function frame(type: number, flags: number, stream: number, payload: Uint8Array): Buffer {
  const head = Buffer.alloc(9)
  head.writeUIntBE(payload.length, 0, 3)
  head[3] = type
  head[4] = flags
  head.writeUInt32BE(stream, 5)
  return Buffer.concat([head, payload])
}

/** Literal fields without indexing (RFC 7541, 6.2.2), names and values below 127 bytes. */
function headerBlock(headers: Readonly<Record<string, string>>): Buffer {
  const text = (value: string): Buffer[] => [Buffer.of(value.length), Buffer.from(value, 'latin1')]
  return Buffer.concat(
    Object.entries(headers).flatMap(([name, value]) => [Buffer.of(0), ...text(name), ...text(value)]),
  )
}

function uint32(value: number): Buffer {
  const bytes = Buffer.alloc(4)
  bytes.writeUInt32BE(value)
  return bytes
}
