// @ts-check
// Latencies of the steady load at 200 requests per second, pooled over rounds. The p99 of one round rests on 25 requests.
import { runLoad } from './workloads.mjs'

/** @typedef {Awaited<ReturnType<typeof runLoad>>} Round */
/** @typedef {ReturnType<typeof pool>} Pooled */

export const RATE = 200
export const ROUND_REQUESTS = 2500
/** The least that the manual's figures are pooled from, for each server. */
export const PUBLISHED_REQUESTS_MIN = 30_000

/**
 * @param {string} generator the program of go-client/workload
 * @param {import('./servers.mjs').ClusterServer} cluster filled with the generator's keys
 */
export const steadyRound = (generator, cluster) =>
  runLoad(generator, cluster, { load: 'steady', rate: RATE, requests: ROUND_REQUESTS, latencies: true }, 0)

/**
 * Lets the servers take turns until each has served `requests`, and leaves no round out.
 *
 * @template {{ name: string }} Server
 * @param {string} label for the progress on standard error
 * @param {Server[]} servers
 * @param {number} requests rounded up to whole rounds
 * @param {(server: Server) => Promise<Round>} round ends with a `steadyRound`
 * @returns {Promise<Record<string, Pooled>>} by the name of the server
 */
export async function poolRounds(label, servers, requests, round) {
  const total = Math.ceil(requests / ROUND_REQUESTS)
  const results = servers.map((server) => ({ server, rounds: /** @type {Round[]} */ ([]) }))
  for (let i = 1; i <= total; i++) {
    for (const { server, rounds } of results) {
      const result = await round(server)
      rounds.push(result)
      process.stderr.write(`${label}, round ${i} of ${total}: p99 of ${server.name} ${result.p99Us} µs\n`)
    }
  }
  return Object.fromEntries(results.map(({ server, rounds }) => [server.name, pool(rounds)]))
}

/** @param {Round[]} rounds of equal size */
function pool(rounds) {
  const sorted = Float64Array.from(rounds.flatMap(({ latenciesUs }) => latenciesUs)).sort()
  const quantileUs = (/** @type {number} */ fraction) => sorted[Math.floor(sorted.length * fraction)] ?? NaN
  const meanOf = (/** @type {'cpuUsPerCall' | 'anonymousBytes'} */ figure) =>
    rounds.reduce((sum, round) => sum + round[figure], 0) / rounds.length
  return {
    requests: sorted.length,
    p50Us: quantileUs(0.5),
    p99Us: quantileUs(0.99),
    p999Us: quantileUs(0.999),
    /** @type {number[]} */
    roundP99sUs: rounds.map(({ p99Us }) => p99Us),
    cpuUsPerCall: meanOf('cpuUsPerCall'),
    anonymousBytes: meanOf('anonymousBytes'),
  }
}

/** Formats the lowest and the highest p99 of the rounds. @param {Pooled} pooled */
export function spreadOf({ roundP99sUs }) {
  const ms = (/** @type {number} */ us) => (us / 1000).toFixed(us < 10_000 ? 1 : 0)
  return `${ms(Math.min(...roundP99sUs))}–${ms(Math.max(...roundP99sUs))} ms`
}
