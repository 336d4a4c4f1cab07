// Measures how a large request affects other clients: the slowest of the small Puts that are sent every 20 ms until
// the members have finished all its work.
import { execFileSync } from 'node:child_process'
import { etcdserverpb } from '@etcd-ts/api'
import { fill } from '../fill.mjs'
import { medianOf } from '../loads.mjs'
import { started } from '../started.mjs'
import { fairRow } from '../table.mjs'
import { watchDisk } from './disk.mjs'
import { fairRowsOf, valueOf } from './rows.mjs'

/** Each takes minutes. */
const ROUNDS_MAX = 3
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

/** Combines the results of one row's rounds. A failure in any of them shows. */
function combined(rounds) {
  const all = (field) => rounds.map((round) => round[field]).filter((value) => value !== undefined)
  const median = (field) => [field, all(field).length === 0 ? undefined : medianOf(all(field))]
  const sum = (field) => [field, all(field).length === 0 ? undefined : all(field).reduce((a, b) => a + b)]
  return Object.fromEntries([
    ...['slowestMs', 'syncMs', 'peakBytes', 'tookMs', 'pauseMs'].map(median),
    ...['failedPuts', 'elections'].map(sum),
    ...['isGivenUp', 'isKilled'].map((field) => [field, all(field).includes(true)]),
  ])
}

/**
 * Measures one cluster at a time, because even an idle etcd runs its garbage collector every two minutes. Each round
 * has a new cluster, so V8 has not compiled the code of a large request yet, as is usual for such rare work.
 *
 * @param newClusters returns a cluster of each kind that has not been started
 * @returns `{ keys, rounds, rows }`, with a row for each large request whose name contains `only`
 */
export async function measureFair(newClusters, { keys, only, rounds: wanted }) {
  const rounds = Math.min(wanted, ROUNDS_MAX)
  const rows = fairRowsOf(keys).filter(({ name }) => name.includes(only))
  const results = rows.map(({ name }) => ({ name, results: {} }))
  const measured = rows.map(() => ({}))
  const slowestSyncMs = watchDisk()
  for (let round = 1; round <= rounds; round++) {
    // Ours comes first, because a row is printed when it has these figures.
    for (const cluster of newClusters().toReversed()) {
      const { name } = cluster
      process.stderr.write(`${keys} keys, round ${round} of ${rounds}: ${name} ...\n`)
      started.push(cluster)
      await cluster.start()
      await fill(cluster, 'fair/', keys, { makeValue: valueOf })
      for (const [i, row] of rows.entries()) {
        if (cluster.isKilled || (await row.isOffered?.(cluster)) === false) continue
        await row.prepare?.(cluster)
        await cluster.calm()
        measured[i][name] = [...(measured[i][name] ?? []), await measureRow(cluster, row, slowestSyncMs)]
        results[i].results[name] = combined(measured[i][name])
        if (results[i].results['etcd-ts'] !== undefined) process.stderr.write(`${fairRow(results[i])}\n`)
      }
      cluster.kill()
      await cluster.calm()
      // The kernel would otherwise write, or free, its data during the first rows of the next cluster.
      cluster.remove()
      execFileSync('sync')
    }
  }
  return { keys, rounds, rows: results }
}
