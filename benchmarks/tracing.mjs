// What tracing and --enable-pprof cost a member: its start, its memory, and the CPU time of a put with 64 in flight.
//
// Usage: node benchmarks/tracing.mjs [OTHER_BUILD...]   needs tests/etcd-3.7/bin/receiver, which .ci/run builds
import { spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { etcdserverpb } from '@etcd-ts/api'
import { inParallel } from './fill.mjs'
import { medianOf, value } from './loads.mjs'
import { Server, freePort } from './servers.mjs'
import { started } from './started.mjs'

const ROUNDS = 7
const PUTS = 30_000
const pathOf = (name) => fileURLToPath(new URL(`../${name}`, import.meta.url))
const ours = pathOf('bin/etcd')
const address = `127.0.0.1:${await freePort()}`
const receiver = spawn(pathOf('tests/etcd-3.7/bin/receiver'), [address], { stdio: 'ignore' })
receiver.unref()
process.on('exit', () => receiver.kill())

const tracing = [ours, '--enable-distributed-tracing', `--distributed-tracing-address=${address}`]
const servers = [
  ...process.argv.slice(2).map((other, i) => new Server(`build ${i + 1}`, [other])),
  new Server('neither', [ours]),
  new Server('pprof', [ours, '--enable-pprof']),
  ...[0, 1, 100].map(
    (percent) =>
      new Server(`${percent}% traced`, [
        ...tracing,
        `--distributed-tracing-sampling-rate=${percent * 10_000}`,
      ]),
  ),
]
started.push(...servers)

/** @returns for each server the median of `measure`, with the servers taking turns */
async function medians(measure) {
  const results = servers.map(() => [])
  for (let round = 0; round < ROUNDS; round++)
    for (const [i, server] of servers.entries()) results[i].push(await measure(server))
  return results.map(medianOf)
}

for (const server of servers) await server.start()
const startSeconds = await medians((server) => server.stop().then(() => server.start()))
const bytes = servers.map((server) => server.anonymousBytes())
const cpuSeconds = await medians(async (server) => {
  const { path, request } = etcdserverpb.KVService.Put
  const client = server.client()
  const before = server.cpuSeconds()
  await inParallel(PUTS, 64, (i) =>
    client.unary(path, request.encode({ key: Buffer.from(`key/${i}`), value })),
  )
  client.close()
  return (server.cpuSeconds() - before) / PUTS
})
for (const [i, server] of servers.entries()) {
  const start = `start ${(startSeconds[i] * 1000).toFixed(0)} ms, ${(bytes[i] / 2 ** 20).toFixed(0)} MiB`
  console.log(`${server.name}: ${start}, ${(cpuSeconds[i] * 1e6).toFixed(1)} µs per put`)
  await server.stop()
}
