// `node benchmarks/pauses.ts [--runs N] [OTHER_BUILD...]`: the longest pause of a member's main thread in each phase of a saturating
// load on a million keys. OTHER_BUILD is the `bin/etcd` of another build, or any command that starts one, such as
// `env PATH=OTHER_NODE:/usr/bin:/bin ../older/bin/etcd`. The builds take turns.
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { fill, grantLeases, inParallel, keyOf } from './fill.mjs'
import { value } from './loads.mjs'
import { Server } from './servers.mjs'
import { started } from './started.mjs'
import { table } from './table.mjs'

const KEYS = 1_000_000
const REQUESTS = 500_000
const IN_FLIGHT = 256
const PREFIX = '/pauses/'

/** Alternates puts and gets, spread over all keys. */
async function putAndGet(server: Server): Promise<void> {
  const client = server.client()
  await inParallel(REQUESTS, IN_FLIGHT, (i: number) => {
    const key = keyOf(PREFIX, (i * 7919) % KEYS)
    return i % 2 === 0
      ? client.unary('/etcdserverpb.KV/Put', etcdserverpb.PutRequest.encode({ key, value }))
      : client.unary('/etcdserverpb.KV/Range', etcdserverpb.RangeRequest.encode({ key }))
  })
  client.close()
}

/** The log keeps such values for a while, so V8 marks the heap again and again. After the lease grants, that heap is large. */
async function putLargeValues(server: Server): Promise<void> {
  const client = server.client()
  const request = etcdserverpb.PutRequest.encode({ key: keyOf(PREFIX, 0), value: Buffer.alloc(256 * 1024) })
  await inParallel(2000, 16, () => client.unary('/etcdserverpb.KV/Put', request))
  client.close()
}

const PHASES: Readonly<Record<string, (server: Server) => Promise<unknown>>> = {
  'create a million keys': (server) => fill(server, PREFIX, KEYS),
  'update them': (server) => fill(server, PREFIX, KEYS),
  '500,000 puts and gets': putAndGet,
  '500,000 lease grants': (server) => grantLeases(server, REQUESTS),
  '2,000 puts of 256 KiB': putLargeValues,
}

/** @returns the longest pause of each phase, in milliseconds */
async function measure(command: string): Promise<number[]> {
  const server = new Server('pauses', command.split(' '))
  started.push(server)
  await server.start()
  await server.longestPauseMs()
  const pausesMs: number[] = []
  for (const [name, run] of Object.entries(PHASES)) {
    process.stderr.write(`${command}: ${name} ...\n`)
    await run(server)
    pausesMs.push(Math.round((await server.longestPauseMs())!))
  }
  await server.stop()
  server.remove()
  return pausesMs
}

const { values, positionals } = parseArgs({
  options: { runs: { type: 'string', default: '3' } },
  allowPositionals: true,
})
const builds = [fileURLToPath(new URL('../bin/etcd', import.meta.url)), ...positionals]
const runsOfBuilds = builds.map((): number[][] => [])
for (let run = 0; run < Number(values.runs); run++)
  for (const [i, build] of builds.entries()) runsOfBuilds[i]!.push(await measure(build))
const rows = Object.keys(PHASES).map((name, phase) => [
  name,
  ...runsOfBuilds.map((runs) => runs.map((pausesMs) => pausesMs[phase]).join(', ')),
])
console.log(table(['longest pause of each run, in ms', 'this build', ...positionals], rows))
