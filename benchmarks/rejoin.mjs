// The time from starting a member on a wiped volume, with --initial-cluster-state=auto, until it is a voter again.
//
// Usage: node benchmarks/rejoin.mjs [MIB...]      default: 95 (100 MB) and 1024
import { randomBytes } from 'node:crypto'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { fill } from './fill.mjs'
import { ClusterServer, statusOf } from './servers.mjs'
import { started } from './started.mjs'

const ours = fileURLToPath(new URL('../bin/etcd', import.meta.url))
const value = randomBytes(10 * 1024)
/** A member accepts a change of the membership once its peers have been connected for this long. */
const HEALTHY_AFTER_MS = 5000

for (const mib of process.argv.length > 2 ? process.argv.slice(2).map(Number) : [95, 1024]) {
  const cluster = new ClusterServer('etcd-ts', [ours, '--initial-cluster-state=auto'])
  started.push(cluster)
  await cluster.start()
  await fill(cluster, 'key/', Math.ceil((mib * 2 ** 20) / value.length), {
    makeValue: () => value,
    inFlight: 2,
  })
  const seconds = []
  for (const member of cluster.members) {
    await Promise.all([cluster.calm(), setTimeout(HEALTHY_AFTER_MS)])
    await member.stop()
    member.remove()
    const beganMs = performance.now()
    await cluster.startMember(member)
    while ((await statusOf(member)).isLearner) await setTimeout(20)
    seconds.push(((performance.now() - beganMs) / 1000).toFixed(1))
  }
  console.log(`${mib} MiB, each member in turn: ${seconds.join(', ')} s`)
  await cluster.stop()
  cluster.remove()
}
