// The minimum that a Node server must do per request: read it, write and sync it if it is a write (one sync for all
// concurrent requests), and respond. `npm run bench` reports it as an upper bound.
// Usage: node benchmarks/bare-server.mjs PORT FILE
import { closeSync, fdatasyncSync, openSync, writeSync } from 'node:fs'
import { createServer } from 'node:net'

const [port, file] = process.argv.slice(2)
/** The file is preallocated, like etcd's WAL, so that a sync writes no metadata. */
const FILE_BYTES = 64 * 2 ** 20
const ANSWER = Buffer.from(`HTTP/1.1 200 OK\r\ncontent-length: 300\r\n\r\n${'a'.repeat(300)}`)

const log = openSync(file, 'w')
writeSync(log, Buffer.alloc(FILE_BYTES))
fdatasyncSync(log)
let position = 0

/** The input of this event-loop iteration: the sockets, their request counts, and the bytes to persist. */
let waiting = []
let written = []

function answerAll() {
  if (written.length > 0) {
    const bytes = Buffer.concat(written)
    if (position + bytes.length > FILE_BYTES) position = 0
    position += writeSync(log, bytes, 0, bytes.length, position)
    fdatasyncSync(log)
  }
  for (const { socket, count } of waiting)
    socket.write(count === 1 ? ANSWER : Buffer.concat(Array(count).fill(ANSWER)))
  waiting = []
  written = []
}

/** All requests of a connection are identical, so the size of the first one turns byte counts into request counts. */
function lengthOfCall(chunk) {
  const end = chunk.indexOf('\r\n\r\n') + 4
  const body = /content-length: *(\d+)/i.exec(chunk.latin1Slice(0, end))?.[1] ?? 0
  return end + Number(body)
}

const server = createServer((socket) => {
  socket.setNoDelay(true)
  socket.on('error', () => socket.destroy())
  let length
  let isWrite = false
  let pending = 0
  socket.on('data', (chunk) => {
    if (length === undefined) {
      length = lengthOfCall(chunk)
      isWrite = chunk.latin1Slice(0, 3) === 'PUT'
    }
    pending += chunk.length
    const count = Math.floor(pending / length)
    pending -= count * length
    if (isWrite) written.push(chunk)
    if (count === 0) return
    if (waiting.length === 0) setImmediate(answerAll)
    waiting.push({ socket, count })
  })
})
server.listen(Number(port), '127.0.0.1', () => process.stdout.write('ready\n'))
process.once('SIGTERM', () => {
  closeSync(log)
  process.exit()
})
