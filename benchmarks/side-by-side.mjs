// @ts-check
// `npm run bench -- --beside OTHER`: the CPU time of two clusters that serve the steady load at the same time.
//
// A virtual machine's speed changes from one second to the next, by more than most changes to the code gain or lose. Rounds that
// alternate cannot tell the two apart. Here both clusters get the same noise, which cancels in their ratio.
import { ClusterServer } from './servers.mjs'
import { started } from './started.mjs'
import { table, time } from './table.mjs'
import { runLoad } from './workloads.mjs'

const RATE = 200
const ROUND_SECONDS_MIN = 5
/** V8 compiles by the number of calls, so the warm-up is a number of requests. */
const WARM_UP_REQUESTS = 15_000

/** @typedef {{ name: string, command: string[] }} Program */
/** @typedef {{ runs: number, rounds: number, seconds: number }} Length */

/**
 * Each run has new processes, because V8 does not compile two of them alike.
 *
 * @param {Program} other
 * @param {Program} ours
 * @param {string} generator the program of go-client/workload
 * @param {Length} length
 * @returns {Promise<string>} a Markdown table with a row for each run
 */
export async function measureSideBySide(other, ours, generator, length) {
  const rows = []
  for (let run = 1; run <= length.runs; run++) {
    process.stderr.write(`side by side: run ${run} of ${length.runs} ...\n`)
    const rounds = await measureRun([other, ours], generator, length)
    const ratios = rounds.map(([otherUs = NaN, oursUs = NaN]) => oursUs / otherUs)
    // A median would leave out what is periodic, such as full garbage collections.
    const meanOf = (/** @type {number} */ i) =>
      rounds.reduce((sum, round) => sum + (round[i] ?? NaN), 0) / rounds.length
    rows.push([
      run,
      time(meanOf(0)),
      time(meanOf(1)),
      `**${(meanOf(1) / meanOf(0)).toFixed(2)}**`,
      `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`,
    ])
  }
  return table(['run', `CPU time per request: ${other.name}`, ours.name, 'ratio', 'of single rounds'], rows)
}

/**
 * @param {Program[]} programs
 * @param {string} generator
 * @param {Length} length
 * @returns {Promise<number[][]>} for each round and program, the CPU time of all members per request, in microseconds
 */
async function measureRun(programs, generator, { rounds, seconds }) {
  const clusters = programs.map(({ name, command }) => new ClusterServer(name, command))
  started.push(...clusters)
  /** @param {object} flags @param {number} length in seconds */
  const load = (flags, length) =>
    Promise.all(clusters.map((cluster) => runLoad(generator, cluster, flags, length)))

  await Promise.all(clusters.map((cluster) => cluster.start()))
  await load({ load: 'fill' }, 0)
  await load({ load: 'steady', requests: WARM_UP_REQUESTS, 'in-flight': 4 }, 0)
  const results = []
  for (let i = 0; i < rounds; i++) {
    const round = await load({ load: 'steady', rate: RATE }, Math.max(seconds, ROUND_SECONDS_MIN))
    results.push(round.map(({ cpuUsPerCall }) => cpuUsPerCall))
  }
  for (const cluster of clusters) {
    await cluster.stop()
    cluster.remove()
  }
  return results
}
