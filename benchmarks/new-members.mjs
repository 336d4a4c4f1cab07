// @ts-check
// `node benchmarks/new-members.mjs [--rounds N] ETCD`: the anonymous memory of new members under the typical loads.
// A member returns unused memory every 20 s, so a single sample would depend on its moment. Needs Linux and Go.
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { findEtcd } from './find-etcd.mjs'
import { buildGoClient } from './go-client.mjs'
import { medianOf } from './loads.mjs'
import { watchUsage } from './scale/usage.mjs'
import { ClusterServer } from './servers.mjs'
import { started } from './started.mjs'
import { count, table } from './table.mjs'
import { runLoad } from './workloads.mjs'

const IDLE_MS = 5000
/** Includes two releases of memory. */
const SETTLING_SECONDS = 40
/** A whole interval between two. */
const SETTLED_SECONDS = 20
const steady = { load: 'steady', rate: 200 }

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { rounds: { type: 'string', default: '3' } },
})
const rounds = Number(values.rounds)
if (positionals.length !== 1 || !(rounds >= 1))
  throw new Error('Usage: node benchmarks/new-members.mjs [--rounds N] ETCD')
const generator = buildGoClient('workload')
if (generator === undefined) throw new Error('The load generator needs Go on the PATH')
const etcd = findEtcd(positionals[0])
const ours = fileURLToPath(new URL('../bin/etcd', import.meta.url))

/**
 * @param {string} program
 * @param {number} members
 * @returns {Promise<number[]>} the most bytes that a member had while empty, while settling, and afterwards
 */
async function measure(program, members) {
  const cluster = new ClusterServer(program === ours ? 'etcd-ts' : 'etcd', [program], { members })
  started.push(cluster)
  await cluster.start()
  const phases = [
    () => sleep(IDLE_MS),
    async () => {
      await runLoad(generator, cluster, { load: 'fill' }, 0)
      await runLoad(generator, cluster, steady, SETTLING_SECONDS)
    },
    () => runLoad(generator, cluster, steady, SETTLED_SECONDS),
  ]
  const peaks = []
  for (const phase of phases) {
    const stop = watchUsage(cluster.members)
    await phase()
    peaks.push(stop().anonymousBytes)
  }
  await cluster.stop()
  cluster.remove()
  return peaks
}

const columns = ['empty', 'peak', 'settled']
const rows = []
for (const [name, members] of Object.entries({ 'one member': 1, 'three members': 3 })) {
  const runs = [etcd, ours].map((program) => ({ program, peaks: /** @type {number[][]} */ ([]) }))
  for (let round = 1; round <= rounds; round++) {
    process.stderr.write(`${name}: round ${round} of ${rounds} ...\n`)
    for (const { program, peaks } of runs) peaks.push(await measure(program, members))
  }
  const cells = columns.map((_, i) =>
    runs.map(({ peaks }) => count(medianOf(peaks.map((bytes) => bytes[i])) / 2 ** 20)),
  )
  rows.push([name, ...cells.map((pair) => pair.join(' / '))])
}
console.log(table(['MiB, etcd / etcd-ts', ...columns], rows))
