// @ts-check
// `npm run bench -- --containers`: the typical loads on members with a CPU quota and mutual TLS.
import { cpus } from 'node:os'
import { limitedToCores, ownCgroup } from './cgroups.mjs'
import { medianOf } from './loads.mjs'
import { RATE, ROUND_REQUESTS, poolRounds, spreadOf, steadyRound } from './pooled-rounds.mjs'
import { ClusterServer } from './servers.mjs'
import { started } from './started.mjs'
import { count, pair, setupOf, table, time } from './table.mjs'
import { runLoad } from './workloads.mjs'

/** @typedef {{ name: string, command: string[] }} Program */
/** @typedef {import('./pooled-rounds.mjs').Pooled} Pooled */
/** @typedef {import('./pooled-rounds.mjs').Round} Round */
/** @typedef {{ startSeconds: number, restartSeconds: number, restarted: Pooled, settled: Pooled, gets: Round, puts: Round }} Figures */

const STARTS = 3
const WARM_UP_SECONDS = 5
/** For each server in turn. The full garbage collections that follow a restart are over by then. */
const SETTLING_SECONDS = 25
const PEAK_SECONDS = 3
/** Each health check is a TLS handshake, which counts against the quota of a starting member. */
const HEALTH_PAUSE_MS = 25

/** Those that leave CPU time for the load generator. */
const SETUPS = [
  { label: 'one member, half a core', members: 1, cores: 0.5 },
  { label: 'one member, one core', members: 1, cores: 1 },
  { label: 'three members, half a core each', members: 3, cores: 0.5 },
  { label: 'three members, one core each', members: 3, cores: 1 },
].filter(({ members, cores }) => members * cores < cpus().length)

/** @param {number} value */
const seconds = (value) => `${value.toFixed(2)} s`

/** @type {(round: Round, cores: number) => string} */
const quotaUsed = ({ rate, busiestMemberUsPerCall }, cores) =>
  `${count((100 * rate * busiestMemberUsPerCall) / 1e6 / cores)} %`

/** @typedef {[title: string, format: (figures: Figures, cores: number) => string]} Row */

/** @type {(title: string, state: 'restarted' | 'settled') => Row[]} */
const latencyRows = (title, state) => [
  [`${title}: p50`, (figures) => time(figures[state].p50Us)],
  [`${title}: p99`, (figures) => time(figures[state].p99Us)],
  [`${title}: p99.9`, (figures) => time(figures[state].p999Us)],
  [`${title}: p99 of single rounds`, (figures) => spreadOf(figures[state])],
]

/** @type {Row[]} */
const ROWS = [
  ['ready: a new cluster', ({ startSeconds }) => seconds(startSeconds)],
  ['ready: a restart', ({ restartSeconds }) => seconds(restartSeconds)],
  ...latencyRows('after a restart', 'restarted'),
  ...latencyRows('settled', 'settled'),
  ['gets per second', ({ gets }) => count(gets.rate)],
  ['gets: quota used', ({ gets }, cores) => quotaUsed(gets, cores)],
  ['puts per second', ({ puts }) => count(puts.rate)],
  ['puts: quota used', ({ puts }, cores) => quotaUsed(puts, cores)],
]

/** A cluster whose members each have a cgroup, and how long its starts took. */
class LimitedCluster {
  /** @type {number[]} */
  starts = []
  /** @type {number[]} */
  restarts = []

  /**
   * @param {Program} program
   * @param {string[][]} limits for each member, the words that run a command in its cgroup
   * @param {string} generator
   */
  constructor({ name, command }, limits, generator) {
    this.name = name
    this.generator = generator
    this.cluster = new ClusterServer(name, command, { members: limits.length, tls: 'mutual' })
    started.push(this.cluster)
    for (const [i, member] of this.cluster.members.entries()) {
      member.command = [limits[i], command].flat()
      member.healthPauseMs = HEALTH_PAUSE_MS
    }
  }

  /** @param {object} flags @param {number} seconds */
  run(flags, seconds) {
    return runLoad(this.generator, this.cluster, flags, seconds)
  }

  /** Begins with a new cluster, so that both products always have the same log to replay. */
  async roundAfterRestart() {
    if (this.starts.length > 0) await this.discard()
    this.starts.push(await this.cluster.start())
    await this.run({ load: 'fill' }, 0)
    await this.cluster.stopLeaderLast()
    this.restarts.push(await this.cluster.start())
    await this.run({ load: 'steady', 'in-flight': 8 }, WARM_UP_SECONDS)
    return steadyRound(this.generator, this.cluster)
  }

  async discard() {
    await this.cluster.stopLeaderLast()
    this.cluster.remove()
  }
}

/**
 * @param {string} label
 * @param {LimitedCluster[]} servers
 * @param {number} requests of the settled state
 * @returns {Promise<Record<string, Figures>>} by the name of the server
 */
async function measure(label, servers, requests) {
  const restarted = await poolRounds(
    `${label}, after a restart`,
    servers,
    STARTS * ROUND_REQUESTS,
    (server) => server.roundAfterRestart(),
  )
  for (const server of servers) await server.run({ load: 'steady', rate: RATE }, SETTLING_SECONDS)
  const settled = await poolRounds(`${label}, settled`, servers, requests, ({ generator, cluster }) =>
    steadyRound(generator, cluster),
  )
  const results = []
  for (const server of servers) {
    const figures = {
      startSeconds: medianOf(server.starts),
      restartSeconds: medianOf(server.restarts),
      restarted: restarted[server.name],
      settled: settled[server.name],
      gets: await server.run({ load: 'get' }, PEAK_SECONDS),
      puts: await server.run({ load: 'put' }, PEAK_SECONDS),
    }
    results.push([server.name, figures])
  }
  for (const server of servers) await server.discard()
  return Object.fromEntries(results)
}

/**
 * @param {Program[]} programs
 * @param {string} generator the program of go-client/workload
 * @param {{ date: string, machine: string, etcd: string | undefined }} report
 * @param {{ only: string, requests: number, cgroup?: string }} options `only` selects the setups whose label contains it
 * @returns {Promise<string>} the table and its conditions, as Markdown
 * @throws Error if `only` selects nothing, or no cgroup with a CPU quota can be created
 */
export async function measureContainers(programs, generator, report, options) {
  const { only, requests, cgroup = ownCgroup('cpu') } = options
  const setups = SETUPS.filter(({ label }) => label.includes(only))
  if (setups.length === 0)
    throw new Error(`--only matches none of:\n${SETUPS.map(({ label }) => label).join('\n')}`)
  /** @type {{ results: Record<string, Figures>, cores: number }[]} */
  const columns = []
  for (const { label, members, cores } of setups) {
    process.stderr.write(`${label} ...\n`)
    const servers = programs.map((program) => {
      const limits = Array.from({ length: members }, (_, i) =>
        limitedToCores(cgroup, `${columns.length}-${program.name}-${i}`, cores),
      )
      return new LimitedCluster(program, limits, generator)
    })
    columns.push({ results: await measure(label, servers, requests), cores })
  }
  const rows = ROWS.map(([title, format]) => [
    title,
    ...columns.map(({ results, cores }) =>
      pair(results.etcd, results['etcd-ts'], (/** @type {Figures} */ figures) => format(figures, cores)),
    ),
  ])
  const { restarted, settled } = columns[0]?.results['etcd-ts'] ?? {}
  return (
    `Measured on ${setupOf(report)}.\n` +
    `For each server, the latencies pool ${count(restarted?.requests)} requests after a restart and ` +
    `${count(settled?.requests)} when settled, in alternating rounds of ${count(ROUND_REQUESTS)}.\n` +
    `A cell with two values is **etcd / etcd-ts**.\n\n${table(['', ...setups.map(({ label }) => label)], rows)}`
  )
}
