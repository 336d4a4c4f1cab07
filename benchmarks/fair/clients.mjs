// The clients that send large requests. They run on a worker thread, so that they do not delay the timed small
// requests.
import { once } from 'node:events'
import { request } from 'node:http'
import { connect } from 'node:net'
import { Worker, isMainThread, parentPort, workerData } from 'node:worker_threads'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient } from '@etcd-ts/grpc'

const LINE_FEED = 0x0a

/** How the clients behave; each gets the port of a member, and options. */
const behaviours = {
  /** Reads a stream of the server to its end. */
  async download({ port, path, message }) {
    await readStream(port, path, message)
  },

  /** Watches until so many events have come. */
  async watch({ port, message, events }) {
    let seen = 0
    await readStream(port, '/etcdserverpb.Watch/Watch', message, (answer) => {
      seen += etcdserverpb.WatchResponse.decode(answer).events.length
      return seen >= events
    })
  },

  /** Watches through the JSON gateway, until the line behind the confirmation has come. */
  async watchAsJson({ port, message }) {
    const asked = request(`http://127.0.0.1:${port}/v3/watch`, { method: 'POST' }).end(message)
    const [body] = await once(asked, 'response')
    let lines = 0
    for await (const chunk of body) {
      for (let at = chunk.indexOf(LINE_FEED); at >= 0; at = chunk.indexOf(LINE_FEED, at + 1)) {
        if (++lines === 2) return
        parentPort.postMessage('watching') // oxlint-disable-line unicorn/require-post-message-target-origin -- a thread, not a window
      }
    }
  },
}

/** Sends one request and reads the responses, until the server ends the stream or the optional `isLast` accepts one. */
function readStream(port, path, message, isLast) {
  const client = new GrpcClient({
    connect: () => connect(port, '127.0.0.1'),
    authority: `127.0.0.1:${port}`,
    maxRecvMessageBytes: 2 ** 31 - 1,
  })
  return new Promise((resolve) => {
    const stream = client.stream(path)
    stream.onMessage = (answer) => {
      if (isLast?.(answer)) resolve()
    }
    stream.onEnd = resolve
    stream.write(message)
    // etcd 3.7 starts a server-streaming call only after the end of its request.
    if (isLast === undefined) stream.halfClose()
  })
}

/**
 * Has a client behave as `behaviours` says. Resolves when it has ended, or `signal` aborts.
 *
 * @param onWatching is called when the member has confirmed a watch as JSON
 */
export async function runClient(behaviour, options, signal, onWatching = () => undefined) {
  const worker = new Worker(new URL(import.meta.url), { workerData: { behaviour, options } })
  await new Promise((resolve) => {
    worker.once('message', onWatching)
    worker.once('exit', resolve)
    worker.once('error', (error) => process.stderr.write(`${behaviour}: ${error.message}\n`))
    signal.addEventListener('abort', () => void worker.terminate())
  })
}

if (!isMainThread) {
  const { behaviour, options } = workerData
  await behaviours[behaviour]({ ...options, message: Buffer.from(options.message) })
  process.exit()
}
