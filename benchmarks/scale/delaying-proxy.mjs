// A process that forwards local TCP connections like a long link without loss. It sends its parent a message once it
// listens, and exits with it.
import { once } from 'node:events'
import { connect, createServer } from 'node:net'

/** What a connection may send per round trip: by default, Linux lets a send buffer grow to this size. */
const WINDOW_BYTES = 4 * 2 ** 20

const { roundTripMs, routes } = JSON.parse(process.argv[2])

/** Timers of the same duration fire in order, so the bytes and the end stay in order too. */
const afterOneWay = (action) => setTimeout(() => action(), roundTripMs / 2)

function forward(from, to) {
  let inFlightBytes = 0
  const acknowledge = (bytes) => {
    inFlightBytes -= bytes
    if (inFlightBytes < WINDOW_BYTES) from.resume()
  }
  from.on('data', (chunk) => {
    inFlightBytes += chunk.length
    if (inFlightBytes >= WINDOW_BYTES) from.pause()
    afterOneWay(() => to.write(chunk, () => afterOneWay(() => acknowledge(chunk.length))))
  })
  from.on('end', () => afterOneWay(() => to.end()))
  from.on('error', () => afterOneWay(() => to.destroy()))
}

const options = { host: '127.0.0.1', noDelay: true, allowHalfOpen: true }
for (const [port, targetPort] of routes) {
  const server = createServer(options, (socket) => {
    const target = connect({ ...options, port: targetPort })
    forward(socket, target)
    forward(target, socket)
  })
  await once(server.listen(port, options.host), 'listening')
}
process.on('disconnect', () => process.exit())
process.send('listening')
