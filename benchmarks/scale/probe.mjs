// Small requests beside a step: puts and linearizable gets in turn. They are sent on schedule, whether or not earlier
// ones have returned, and from their own thread, so that the step's client does not delay them.
import { once } from 'node:events'
import { connect } from 'node:net'
import { Worker, isMainThread, parentPort } from 'node:worker_threads'
import { etcdserverpb } from '@etcd-ts/api'
import { GrpcClient } from '@etcd-ts/grpc'

const EVERY_MS = 10
const { Put, Range } = etcdserverpb.KVService
const message = { key: Buffer.from('small'), value: Buffer.from('v') }

let worker

/** Sends the other thread a message, and returns its reply. */
async function exchange(port, value) {
  port.postMessage(value) // oxlint-disable-line unicorn/require-post-message-target-origin -- a thread, not a window
  return (await once(port, 'message'))[0]
}

/** @returns a function that stops, waits for the outstanding requests, and returns their figures */
export async function startProbe(port) {
  worker ??= new Worker(new URL(import.meta.url))
  await exchange(worker, port)
  return () => exchange(worker, 'stop')
}

async function probe(port) {
  const client = new GrpcClient({ connect: () => connect(port, '127.0.0.1'), authority: `127.0.0.1:${port}` })
  let failedRequests = 0
  const timed = async ({ path, request }) => {
    const began = performance.now()
    await client.unary(path, request.encode(message)).catch(() => failedRequests++)
    return performance.now() - began
  }
  await timed(Put) // opens the connection
  const requests = [timed(Put)]
  const timer = setInterval(() => requests.push(timed(requests.length % 2 === 0 ? Put : Range)), EVERY_MS)
  await exchange(parentPort, 'started')
  clearInterval(timer)
  const inTurn = await Promise.all(requests)
  client.close()
  const [putsMs, getsMs] = [0, 1].map((turn) => inTurn.filter((_, i) => i % 2 === turn))
  const times = inTurn.sort((a, b) => a - b)
  const p99Ms = times[Math.floor(times.length * 0.99)]
  return { p99Ms, slowestMs: times.at(-1), failedRequests, putsMs, getsMs }
}

if (!isMainThread) {
  let [port] = await once(parentPort, 'message')
  for (;;) port = await exchange(parentPort, await probe(port))
}
