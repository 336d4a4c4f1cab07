// `node benchmarks/auth-cost.ts [--runs N] OTHER_BUILD`: the CPU time of warm gets and of watch events with authentication, as a ratio to
// that of another build's `bin/etcd`. Both members serve the same load at the same time, so that the machine's noise cancels.
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { MetadataList } from '@etcd-ts/grpc'
import { authenticateTo } from './authentication.mjs'
import { cpuSecondsOf } from './cpu-time.mjs'
import { inParallel } from './fill.mjs'
import { value } from './loads.mjs'
import { Server } from './servers.mjs'
import { started } from './started.mjs'
import { table } from './table.mjs'

const { KVService, WatchService, PutRequest, RangeRequest, WatchRequest } = etcdserverpb
const WARM_UP_ROUNDS = 50
const ROUNDS = 200
const GETS_PER_ROUND = 2000
const STREAMS = 100
const PUTS_PER_ROUND = 100
const key = Buffer.from('bench/key')

/** Prepares a load, and returns the function that runs one round of it. */
type Load = (server: Server, metadata: MetadataList) => Promise<() => Promise<unknown>>

const gets: Load = async (server, metadata) => {
  const client = server.client()
  const request = Uint8Array.from(RangeRequest.encode({ key }))
  return () => inParallel(GETS_PER_ROUND, 64, () => client.unary(KVService.Range.path, request, { metadata }))
}

const watchEvents: Load = async (server, metadata) => {
  const client = server.client()
  let missing = STREAMS
  let received = Promise.withResolvers<void>()
  for (let i = 0; i < STREAMS; i++) {
    const stream = client.stream(WatchService.Watch.path, { metadata })
    stream.onMessage = () => {
      if (--missing === 0) received.resolve()
    }
    stream.write(WatchRequest.encode({ requestUnion: { case: 'createRequest', value: { key } } }))
  }
  await received.promise
  const request = Uint8Array.from(PutRequest.encode({ key, value }))
  return async () => {
    missing = STREAMS * PUTS_PER_ROUND
    received = Promise.withResolvers()
    await inParallel(PUTS_PER_ROUND, 4, () => client.unary(KVService.Put.path, request, { metadata }))
    await received.promise
  }
}

/** @returns the CPU time of the first build, divided by that of the second */
async function measure(builds: readonly string[], load: Load): Promise<string> {
  const servers = builds.map((build) => new Server('auth-cost', [build]))
  const rounds: (() => Promise<unknown>)[] = []
  for (const server of servers) {
    started.push(server)
    await server.start()
    rounds.push(await load(server, MetadataList.from({ token: await authenticateTo(server) })))
  }
  const cpuSecondsAfter = async (count: number): Promise<number[]> => {
    for (let i = 0; i < count; i++)
      await Promise.all((i % 2 === 0 ? rounds : rounds.toReversed()).map((round) => round()))
    return servers.map(({ child }) => cpuSecondsOf(child!.pid!))
  }
  const [before, after] = [await cpuSecondsAfter(WARM_UP_ROUNDS), await cpuSecondsAfter(ROUNDS)]
  for (const server of servers) {
    await server.stop()
    server.remove()
  }
  return ((after[0]! - before[0]!) / (after[1]! - before[1]!)).toFixed(3)
}

const { values, positionals } = parseArgs({
  options: { runs: { type: 'string', default: '5' } },
  allowPositionals: true,
})
if (positionals.length !== 1) throw new Error('usage: node benchmarks/auth-cost.ts [--runs N] OTHER_BUILD')
const builds = [fileURLToPath(new URL('../bin/etcd', import.meta.url)), ...positionals]
const rows: string[][] = []
for (const [name, load] of Object.entries({ gets, 'watch events': watchEvents })) {
  const ratios: string[] = []
  for (let run = 1; run <= Number(values.runs); run++) {
    process.stderr.write(`${name}: run ${run} of ${values.runs} ...\n`)
    ratios.push(await measure(builds, load))
  }
  rows.push([name, ratios.join(', ')])
}
console.log(table(['load', 'CPU time of each run, as a ratio to the other build'], rows))
