// Clients that request large responses and never read them. They share the CPUs with the members, so the bytes of a
// real HTTP/2 client are recorded once and replayed over plain sockets.
import { once } from 'node:events'
import { connect as connectHttp2 } from 'node:http2'
import { Duplex } from 'node:stream'
import { Worker } from 'node:worker_threads'

const GRPC_PREFIX_BYTES = 5

/** @returns what a client with a window of zero sends to ask for a message so many times, on one connection */
export async function recordRequests(path, message, times) {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', te: 'trailers' }
  const body = Buffer.concat([Buffer.alloc(GRPC_PREFIX_BYTES), message])
  body.writeUInt32BE(message.length, 1)
  const sent = []
  const wire = new Duplex({
    read: () => undefined,
    write(bytes, _encoding, done) {
      sent.push(Buffer.from(bytes))
      done()
    },
  })
  const session = connectHttp2('http://127.0.0.1', {
    createConnection: () => wire,
    settings: { initialWindowSize: 0 },
  })
  const requests = Array.from({ length: times }, () => session.request(headers).end(body))
  await Promise.all(requests.map((request) => once(request, 'finish')))
  const bytes = Buffer.concat(sent)
  for (const request of requests) request.on('error', () => undefined)
  session.destroy()
  return bytes
}

/** Opens connections, sends `bytes` on each, and closes them after `forMs`, or when `signal` aborts. */
export async function runUnread({ port, bytes, connections, forMs }, signal) {
  const workerData = { port, bytes, connections, forMs }
  const worker = new Worker(new URL('sockets.mjs', import.meta.url), { workerData })
  signal.addEventListener('abort', () => void worker.terminate())
  await once(worker, 'exit')
}
