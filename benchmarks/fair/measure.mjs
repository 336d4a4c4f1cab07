// Measures how a large request affects other clients: the slowest of the small Puts that are sent every 20 ms until
// the members have finished all its work.
import { etcdserverpb } from '@etcd-ts/api'
import { fill } from '../fill.mjs'
import { fairRow } from '../table.mjs'
import { watchDisk } from './disk.mjs'
import { fairRowsOf, valueOf } from './rows.mjs'

const PUT_EVERY_MS = 20
const LOOK_EVERY_MS = 50
/** The minimum duration of a row, and its timeout. */
const ROW_MS = 2000
const ROW_MS_MAX = 120_000
/** The small Puts alone use less than this fraction of a core. */
const PUTS_LOAD = 0.4
/** A cluster whose leader exceeds this is killed, because etcd would exhaust the machine's memory. */
const MEMORY_BYTES_MAX = 4 * 2 ** 30

const small = etcdserverpb.PutRequest.encode({ key: Buffer.from('small'), value: Buffer.from('v') })

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms))

/** Makes one row's requests of a cluster's leader, with small Puts beside them. @param slowestSyncMs of `watchDisk` */
async function measureRow(cluster, row, slowestSyncMs) {
  const { leader, members } = cluster
  const client = cluster.client()
  // One of them may be stopped.
  await Promise.allSettled(members.map((member) => member.longestPauseMs()))
  const termBefore = await cluster.term()
  const givenUp = new AbortController()
  const timeout = setTimeout(() => givenUp.abort(), ROW_MS_MAX)
  let slowestMs = 0
  let failedPuts = 0
  let peakBytes = 0
  const puts = []
  slowestSyncMs()
  const putTimer = setInterval(() => {
    const began = performance.now()
    const answered = client.unary('/etcdserverpb.KV/Put', small).catch(() => failedPuts++)
    puts.push(answered.then(() => (slowestMs = Math.max(slowestMs, performance.now() - began))))
  }, PUT_EVERY_MS)
  const memoryTimer = setInterval(() => {
    if (cluster.isKilled) return
    peakBytes = Math.max(peakBytes, leader.residentBytes())
    if (peakBytes < MEMORY_BYTES_MAX) return
    cluster.kill()
    givenUp.abort()
  }, LOOK_EVERY_MS)
  const began = performance.now()
  const restarted = await row.run(cluster, givenUp.signal)
  const tookMs = performance.now() - began
  await sleep(Math.max(0, ROW_MS - tookMs))
  clearTimeout(timeout)
  // A member may respond first and write the rows afterwards.
  await cluster.calm(PUTS_LOAD)
  clearInterval(putTimer)
  await Promise.all(puts)
  const syncMs = slowestSyncMs()
  clearInterval(memoryTimer)
  client.close()
  const result = { slowestMs, failedPuts, syncMs, peakBytes, tookMs, isGivenUp: givenUp.signal.aborted }
  if (cluster.isKilled) return { ...result, isKilled: true }
  // Pauses of a member that is starting affect no client.
  const others = members.filter((member) => member !== restarted)
  const pauses = await Promise.all(others.map((member) => member.longestPauseMs()))
  const isKnown = pauses.every((pause) => pause !== undefined)
  const elections = (await cluster.term()) - termBefore
  await cluster.findLeader()
  return { ...result, pauseMs: isKnown ? Math.max(...pauses) : undefined, elections }
}

/**
 * Measures one cluster at a time, because even an idle etcd runs its garbage collector every two minutes.
 *
 * @returns a row for each large request whose name contains `only`, with the figures of each cluster
 */
export async function measureFair(clusters, keys, only) {
  const rows = fairRowsOf(keys).filter(({ name }) => name.includes(only))
  const results = rows.map(({ name }) => ({ name, results: {} }))
  const slowestSyncMs = watchDisk()
  // Ours comes first, because a row is printed when it has these figures.
  for (const cluster of clusters.toReversed()) {
    process.stderr.write(`${keys} keys: ${cluster.name} ...\n`)
    await cluster.start()
    await fill(cluster, 'fair/', keys, { makeValue: valueOf })
    for (const [i, row] of rows.entries()) {
      if (cluster.isKilled || (await row.isOffered?.(cluster)) === false) continue
      await row.prepare?.(cluster)
      await cluster.calm()
      results[i].results[cluster.name] = await measureRow(cluster, row, slowestSyncMs)
      if (results[i].results['etcd-ts'] !== undefined) process.stderr.write(`${fairRow(results[i])}\n`)
    }
    cluster.kill()
    await cluster.calm()
  }
  return results
}
