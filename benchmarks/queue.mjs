// The latency of `Queue.take` beside delayed tasks, and the requests per task with idle workers.
//
// Usage: node benchmarks/queue.mjs [OTHER_CHECKOUT]      also measures the client of another built checkout
import { subscribe } from 'node:diagnostics_channel'
import { EventEmitter, once } from 'node:events'
import { resolve } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { inParallel } from './fill.mjs'
import { medianOf } from './loads.mjs'
import { Server } from './servers.mjs'
import { started } from './started.mjs'

const TASKS = 15
const root = fileURLToPath(new URL('..', import.meta.url))
const server = new Server('queue', [resolve(root, 'bin/etcd')])
started.push(server)
await server.start()
let requests = 0
subscribe('etcd-ts:call', ({ path }) => (requests += Number(path.startsWith('/etcdserverpb.'))))

async function takeLatency({ Etcd, Queue }, prefix, delayed) {
  const etcd = new Etcd(server.clientUrl)
  const store = etcd.at(prefix)
  await inParallel(delayed / 50, 8, (batch) => {
    const keys = Array.from({ length: 50 }, (_, i) => [`tasks/${batch}-${i}`, `delayed/${batch}-${i}`])
    return store.txn({ do: keys.flat().map((key) => ({ put: key, value: '' })) })
  })
  const queue = new Queue(store)
  const ms = []
  for (let i = 0; i < TASKS; i++) {
    await queue.add('')
    const startMs = performance.now()
    const task = await queue.take()
    ms.push(performance.now() - startMs)
    await task.done()
  }
  await etcd.close()
  return `first take ${ms[0].toFixed(1)} ms, median ${medianOf(ms).toFixed(1)} ms`
}

async function requestsPerTask({ Etcd, Queue }, prefix, workers) {
  const clients = Array.from({ length: 1 + workers }, () => new Etcd(server.clientUrl))
  const [producer, ...queues] = clients.map((etcd) => new Queue(etcd.at(prefix)))
  const events = new EventEmitter()
  const loops = Promise.allSettled(
    queues.map(async (queue) => {
      for (;;) events.emit('done', await (await queue.take()).done())
    }),
  )
  await setTimeout(500)
  const before = requests
  for (let i = 0; i < TASKS; i++) {
    await Promise.all([once(events, 'done'), producer.add('')])
    // Lets the workers become idle again.
    await setTimeout(50)
  }
  const perTask = (requests - before) / TASKS
  await Promise.all([loops, ...clients.map((etcd) => etcd.close())])
  return `${perTask.toFixed(1)} requests per task`
}

for (const [i, checkout] of [root, ...process.argv.slice(2)].entries()) {
  const client = await import(pathToFileURL(resolve(checkout, 'packages/client/dist/index.js')))
  console.log(checkout)
  for (const count of [0, 10_000])
    console.log(`  ${count} delayed tasks: ${await takeLatency(client, `/${i}/delayed-${count}/`, count)}`)
  for (const count of [1, 50])
    console.log(`  ${count} idle workers: ${await requestsPerTask(client, `/${i}/idle-${count}/`, count)}`)
}
await server.stop()
