// A thread that opens connections, sends the same bytes on each, and reads nothing.
import { connect } from 'node:net'
import { workerData } from 'node:worker_threads'

const { port, bytes, connections, forMs } = workerData
for (let i = 0; i < connections; i++) {
  const socket = connect(port, '127.0.0.1')
  socket.on('error', () => undefined) // the server may have had enough
  socket.write(bytes)
}
setTimeout(() => process.exit(), forMs)
