// Measures put throughput with and without a concurrent `etcdctl snapshot save`.
// Usage: node benchmarks/save.mjs [MEGABYTES] [ROUNDS] [ETCDCTL]
import { spawn } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { etcdserverpb } from '@etcd-ts/api'
import { fill } from './fill.mjs'
import { Server } from './servers.mjs'

const [megabytes = 300, rounds = 5] = process.argv.slice(2, 4).map(Number)
const root = fileURLToPath(new URL('..', import.meta.url))
const etcdctl = process.argv[4] ?? join(root, 'bin', 'etcdctl')
const VALUE = Buffer.alloc(256, 'x')
const IN_FLIGHT = 100
const REST_MS = 5000

// The load writes gigabytes meanwhile.
const server = new Server('etcd-ts', [join(root, 'bin', 'etcd'), '--quota-backend-bytes=17179869184'])
await server.start()
await fill(server, 'save/', (megabytes * 1e6) / 310)

let puts = 0
let isDone = false
const client = server.client()
const work = async () => {
  while (!isDone) {
    const put = { key: Buffer.from(`load/${puts++ % 1000}`), value: VALUE }
    await client.unary('/etcdserverpb.KV/Put', etcdserverpb.PutRequest.encode(put))
  }
}
const load = Array.from({ length: IN_FLIGHT }, work)

/** Puts a second, and the CPU time of the server, while `work` lasts. */
async function during(work) {
  const [before, cpu, began] = [puts, server.cpuSeconds(), performance.now()]
  await work()
  const seconds = (performance.now() - began) / 1000
  return {
    rate: (puts - before) / seconds,
    seconds,
    cpuUs: ((server.cpuSeconds() - cpu) * 1e6) / (puts - before),
  }
}

const rest = () => new Promise((resolve) => setTimeout(resolve, REST_MS))
const file = join(server.folder, 'saved.db')
const save = () =>
  new Promise((resolve, reject) => {
    const args = [`--endpoints=127.0.0.1:${server.port}`, 'snapshot', 'save', file]
    const child = spawn(etcdctl, args, { stdio: 'ignore', env: { ...process.env, ETCDCTL_API: '3' } })
    child.once('exit', (code) => (code === 0 ? resolve() : reject(new Error(`etcdctl exited with ${code}`))))
  })

await rest()
for (let round = 0; round < rounds; round++) {
  // Before and after, because the store grows and the machine's speed drifts.
  const before = await during(rest)
  const saving = await during(save)
  const after = await during(rest)
  const alone = { rate: (before.rate + after.rate) / 2, cpuUs: (before.cpuUs + after.cpuUs) / 2 }
  rmSync(file)
  const lost = Math.round((1 - saving.rate / alone.rate) * 100)
  console.log(
    `${Math.round(alone.rate)} puts a second (${alone.cpuUs.toFixed(0)} µs each), ` +
      `${Math.round(saving.rate)} (${saving.cpuUs.toFixed(0)} µs) during a save of ${saving.seconds.toFixed(1)} s: ${lost} % less`,
  )
}
isDone = true
await Promise.all(load)
client.close()
await server.stop()
server.remove()
