import { once } from 'node:events'
import { type Socket, connect } from 'node:net'
import { etcdserverpb } from '@etcd-ts/api'
import { type Scope, freeAfter } from '@etcd-ts/testkit'
import { END_HEADERS, FrameType, OPENING, frame, grpcMessage, headerBlock } from '../common/http2-frames.ts'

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
    const headers = {
      ':method': 'POST',
      ':scheme': 'http',
      ':path': etcdserverpb.WatchService.Watch.path,
      ':authority': '127.0.0.1',
      'content-type': 'application/grpc',
      te: 'trailers',
    }
    socket.write(OPENING)
    socket.write(frame(FrameType.headers, END_HEADERS, STREAM, headerBlock(Object.entries(headers))))
    return new UnreadConnection(socket)
  }

  send(request: etcdserverpb.WatchRequestInit): void {
    const message = etcdserverpb.WatchRequest.encode(request)
    this.socket.write(frame(FrameType.data, 0, STREAM, grpcMessage(message)))
  }
}
