// What checksums cost, and what they buy. Linux only.
//
// Usage: node benchmarks/corruption.mjs --repair [--mib 1024]
//          the time from a corrupt page in a follower's database until it serves again
//        node benchmarks/corruption.mjs --cost OTHER_BUILD/bin/etcd
//          restart time and file size with a million keys, beside a build without checksums
//        node benchmarks/corruption.mjs --faults ETCD
//          the first 100 faults of tests/src/corruption, for etcd and for etcd-ts
import { randomBytes } from 'node:crypto'
import { closeSync, openSync, statSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { ManualScope, ourServer } from '@etcd-ts/testkit'
import { faultsInCluster } from '../tests/dist/corruption/campaign.js'
import { fill } from './fill.mjs'
import { ClusterServer, Server } from './servers.mjs'
import { started } from './started.mjs'

const MIB = 2 ** 20
const RESTARTS = 9
const ours = fileURLToPath(new URL('../bin/etcd', import.meta.url))
const databaseOf = (server) => join(server.folder, 'data', 'member', 'snap', 'db')
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1]

const { values: options } = parseArgs({
  options: {
    repair: { type: 'boolean' },
    mib: { type: 'string', default: '1024' },
    cost: { type: 'string' },
    faults: { type: 'string' },
  },
})

async function repair(mib) {
  const cluster = new ClusterServer('etcd-ts', [ours])
  started.push(cluster)
  await cluster.start()
  const value = randomBytes(10 * 1024)
  await fill(cluster, 'key/', Math.ceil((mib * MIB) / value.length), { makeValue: () => value, inFlight: 2 })
  const follower = cluster.members.find((member) => member !== cluster.leader)
  await cluster.caughtUp(follower)
  await cluster.calm()
  const file = openSync(databaseOf(follower), 'r+')
  writeSync(file, Buffer.alloc(MIB), 0, MIB, Math.floor(statSync(databaseOf(follower)).size / 2))
  closeSync(file)
  const beganMs = performance.now()
  const client = follower.client()
  await client
    .unary('/etcdserverpb.Maintenance/HashKV', etcdserverpb.HashKVRequest.encode({}))
    .catch(() => undefined)
  client.close()
  while (await follower.isHealthy()) await setTimeout(5)
  while (!(await follower.isHealthy())) await setTimeout(20)
  console.log(`${mib} MiB: healthy again after ${((performance.now() - beganMs) / 1000).toFixed(1)} s`)
  await cluster.stop()
}

async function cost(other) {
  const servers = [new Server('other', [other]), new Server('etcd-ts', [ours])]
  started.push(...servers)
  const value = randomBytes(256)
  const seconds = servers.map(() => [])
  for (const server of servers) {
    await server.start()
    await fill(server, 'key/', 1_000_000, { makeValue: () => value })
    await server.stop()
  }
  for (let round = 0; round < RESTARTS; round++)
    for (const [i, server] of servers.entries()) {
      seconds[i].push(await server.start())
      await server.stop()
    }
  for (const [i, server] of servers.entries()) {
    const mib = (statSync(databaseOf(server)).size / MIB).toFixed(1)
    console.log(`${server.name}: restart ${median(seconds[i]).toFixed(2)} s, file ${mib} MiB`)
  }
}

async function faults(etcd) {
  const readyLine = /ready to serve client requests/
  for (const program of [{ title: 'etcd', command: [etcd], readyLine }, ourServer()]) {
    const scope = new ManualScope()
    try {
      console.log(program.title, await faultsInCluster(scope, { program, seed: 1, faults: 100 }))
    } finally {
      await scope.end()
    }
  }
}

if (options.repair) await repair(Number(options.mib))
if (options.cost !== undefined) await cost(options.cost)
if (options.faults !== undefined) await faults(options.faults)
