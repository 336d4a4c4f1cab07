// @ts-check
// `npm run bench -- --containers`: the typical loads on members with a CPU quota and mutual TLS, one product at a time.
import { cpus } from 'node:os'
import { limitedToCores, ownCgroup } from './cgroups.mjs'
import { medianOf } from './loads.mjs'
import { ClusterServer } from './servers.mjs'
import { started } from './started.mjs'
import { count, pair, setupOf, table, time } from './table.mjs'
import { runLoad } from './workloads.mjs'

/** @typedef {{ name: string, command: string[] }} Program */
/** @typedef {Awaited<ReturnType<typeof measure>>} Figures */

/** With these, the whole benchmark takes about five minutes. */
const PLAN = { keys: 20_000, starts: 3, warmUpSeconds: 5, steadySeconds: 12, peakSeconds: 3 }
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

/** @type {(round: Figures['gets'], cores: number) => string} */
const quotaUsed = ({ rate, busiestMemberUsPerCall }, cores) =>
  `${count((100 * rate * busiestMemberUsPerCall) / 1e6 / cores)} %`

/** @type {[title: string, format: (figures: Figures, cores: number) => string][]} */
const ROWS = [
  ['ready: a new cluster', ({ startSeconds }) => seconds(startSeconds)],
  ['ready: a restart', ({ restartSeconds }) => seconds(restartSeconds)],
  ['steady, 200 per second: p50', ({ steady }) => time(steady.p50Us)],
  ['steady, 200 per second: p99', ({ steady }) => time(steady.p99Us)],
  ['gets per second', ({ gets }) => count(gets.rate)],
  ['gets: quota used', ({ gets }, cores) => quotaUsed(gets, cores)],
  ['puts per second', ({ puts }) => count(puts.rate)],
  ['puts: quota used', ({ puts }, cores) => quotaUsed(puts, cores)],
]

/**
 * @param {Program} program
 * @param {string[][]} limits for each member, the words that run a command in its cgroup
 * @param {string} generator
 * @param {typeof PLAN} plan
 */
async function measure({ name, command }, limits, generator, plan) {
  const cluster = new ClusterServer(name, command, { members: limits.length, tls: 'mutual' })
  started.push(cluster)
  for (const [i, member] of cluster.members.entries()) {
    member.command = [limits[i], command].flat()
    member.healthPauseMs = HEALTH_PAUSE_MS
  }
  /** @type {(flags: object, seconds: number) => ReturnType<typeof runLoad>} */
  const run = (flags, seconds) => runLoad(generator, cluster, { ...flags, keys: plan.keys }, seconds)

  const starts = [await cluster.start()]
  while (starts.length < plan.starts) {
    await cluster.stopLeaderLast()
    cluster.remove()
    starts.push(await cluster.start())
  }
  await run({ load: 'fill' }, 0)
  // Before the other loads, so that both products have the same log to replay.
  const restarts = []
  while (restarts.length < plan.starts) {
    await cluster.stopLeaderLast()
    restarts.push(await cluster.start())
  }
  await run({ load: 'steady', 'in-flight': 8 }, plan.warmUpSeconds)
  const steady = await run({ load: 'steady', rate: 200 }, plan.steadySeconds)
  const gets = await run({ load: 'get' }, plan.peakSeconds)
  const puts = await run({ load: 'put' }, plan.peakSeconds)
  await cluster.stopLeaderLast()
  cluster.remove()
  return { startSeconds: medianOf(starts), restartSeconds: medianOf(restarts), steady, gets, puts }
}

/**
 * @param {Program[]} programs
 * @param {string} generator the program of go-client/workload
 * @param {{ date: string, machine: string, etcd: string | undefined }} report
 * @param {{ only: string, cgroup?: string, plan?: typeof PLAN }} options `only` selects the setups whose label contains it
 * @returns {Promise<string>} the table and its conditions, as Markdown
 * @throws Error if `only` selects nothing, or no cgroup with a CPU quota can be created
 */
export async function measureContainers(programs, generator, report, options) {
  const { only, cgroup = ownCgroup('cpu'), plan = PLAN } = options
  const setups = SETUPS.filter(({ label }) => label.includes(only))
  if (setups.length === 0)
    throw new Error(`--only matches none of:\n${SETUPS.map(({ label }) => label).join('\n')}`)
  /** @type {string[][]} */
  const columns = []
  for (const { label, members, cores } of setups) {
    const limits = Array.from({ length: members }, (_, i) =>
      limitedToCores(cgroup, `${columns.length}-${i}`, cores),
    )
    /** @type {Record<string, Figures>} */
    const results = {}
    for (const program of programs) {
      process.stderr.write(`${label}: ${program.name} ...\n`)
      results[program.name] = await measure(program, limits, generator, plan)
    }
    columns.push(
      ROWS.map(([, format]) =>
        pair(results.etcd, results['etcd-ts'], (/** @type {Figures} */ figures) => format(figures, cores)),
      ),
    )
  }
  const rows = ROWS.map(([title], i) => [title, ...columns.map((column) => column[i])])
  return (
    `Measured on ${setupOf(report)}.\n` +
    `The store has ${count(plan.keys)} keys of 2 KiB. The warm-up takes ${plan.warmUpSeconds} s, the steady load ` +
    `${plan.steadySeconds} s, and gets and puts ${plan.peakSeconds} s each.\n` +
    `A cell with two values is **etcd / etcd-ts**.\n\n${table(['', ...setups.map(({ label }) => label)], rows)}`
  )
}
