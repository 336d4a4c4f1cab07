// @ts-check
// `npm run bench -- --tail`: the steady load at 200 requests per second, for long enough to trust its p99.
import { RATE, ROUND_REQUESTS, poolRounds, spreadOf, steadyRound } from './pooled-rounds.mjs'
import { ClusterServer } from './servers.mjs'
import { started } from './started.mjs'
import { count, nameOf, pair, setupOf, table, time } from './table.mjs'
import { discard, runLoad } from './workloads.mjs'

/** @typedef {{ name: string, command: string[] }} Program */
/** @typedef {import('./pooled-rounds.mjs').Pooled} Pooled */
/** @typedef {{ label: string, members: number, tls?: string, isNew?: boolean }} Setup */
/** @typedef {{ setup: Setup, results: Record<string, Pooled> }} Row */
/** @typedef {{ date: string, machine: string, etcd: string | undefined }} Report */

/** V8 has compiled most of a member's hot code after this. */
const WARM_UP = { load: 'steady', rate: 1000, requests: 15_000 }

/** @type {Setup} */
const README_SETUP = { label: 'three members', members: 3 }
/** @type {Setup[]} */
const SETUPS = [
  { label: 'one member', members: 1 },
  README_SETUP,
  { label: 'three members, mutual TLS', members: 3, tls: 'mutual' },
  { label: 'one new member', members: 1, isNew: true },
  { label: 'three new members', members: 3, isNew: true },
]

/**
 * @param {Program[]} programs
 * @param {string} generator the program of go-client/workload
 * @param {Report} report
 * @param {{ only: string, requests: number }} options `only` selects the setups whose label contains it
 * @returns {Promise<{ lines: string, headlines: string | undefined }>} as Markdown: the table with its conditions, and the
 *   README's excerpt, if its setup was compared with etcd
 * @throws Error if `only` selects nothing
 */
export async function measureTail(programs, generator, report, { only, requests }) {
  const setups = SETUPS.filter(({ label }) => label.includes(only))
  if (setups.length === 0)
    throw new Error(`--only matches none of:\n${SETUPS.map(({ label }) => label).join('\n')}`)
  const rows = []
  for (const setup of setups) {
    const measure = setup.isNew ? measureNew : measureWarm
    rows.push({ setup, results: await measure(setup, programs, generator, requests) })
  }
  return { lines: tableOf(rows, report), headlines: headlinesOf(rows, report) }
}

/** @param {Setup} setup @param {Program} program @param {string} generator */
async function startFilled({ members, tls }, { name, command }, generator) {
  const cluster = new ClusterServer(name, command, { members, ...(tls && { tls }) })
  started.push(cluster)
  await cluster.start()
  await runLoad(generator, cluster, { load: 'fill' }, 0)
  return cluster
}

/** @typedef {(setup: Setup, programs: Program[], generator: string, requests: number) => Promise<Row['results']>} Measure */

/** @type {Measure} */
async function measureWarm(setup, programs, generator, requests) {
  const clusters = []
  for (const program of programs) {
    process.stderr.write(`${setup.label}: warming up ${program.name} ...\n`)
    const cluster = await startFilled(setup, program, generator)
    await runLoad(generator, cluster, WARM_UP, 0)
    clusters.push(cluster)
  }
  const results = await poolRounds(setup.label, clusters, requests, (each) => steadyRound(generator, each))
  for (const cluster of clusters) await discard(cluster)
  return results
}

/** @type {Measure} */
function measureNew(setup, programs, generator, requests) {
  return poolRounds(setup.label, programs, requests, async (program) => {
    const cluster = await startFilled(setup, program, generator)
    const round = await steadyRound(generator, cluster)
    await discard(cluster)
    return round
  })
}

/** @type {(pooled: Pooled, members: number) => string} */
const mebibytesPerMember = ({ anonymousBytes }, members) => count(anonymousBytes / members / 2 ** 20)

/** @param {Row[]} rows @param {Report} report */
function tableOf(rows, report) {
  /** @type {[title: string, format: (pooled: Pooled) => string][]} */
  const columns = [
    ['CPU time', ({ cpuUsPerCall }) => time(cpuUsPerCall)],
    ['p50', ({ p50Us }) => time(p50Us)],
    ['p99', ({ p99Us }) => time(p99Us)],
    ['p99.9', ({ p999Us }) => time(p999Us)],
    ['p99 of single rounds', spreadOf],
  ]
  const cells = rows.map(({ setup: { label, members, isNew }, results: { etcd, 'etcd-ts': ours } }) => [
    label,
    ...columns.map(([, format]) => pair(etcd, ours, format)),
    // The memory of new members depends on the moment: see new-members.mjs.
    isNew ? '' : pair(etcd, ours, (/** @type {Pooled} */ pooled) => mebibytesPerMember(pooled, members)),
  ])
  return (
    `Measured on ${setupOf(report)}.\n` +
    `Each row pools ${count(rows[0]?.results['etcd-ts']?.requests)} requests per server, in alternating rounds of ` +
    `${count(ROUND_REQUESTS)}. A cell with two values is **etcd / etcd-ts**.\n\n` +
    table(['cluster', ...columns.map(([title]) => title), 'MiB per member'], cells)
  )
}

/** @param {Row[]} rows @param {Report} report */
function headlinesOf(rows, { machine, etcd }) {
  const { etcd: theirs, 'etcd-ts': ours } = rows.find(({ setup }) => setup === README_SETUP)?.results ?? {}
  if (theirs === undefined || ours === undefined) return undefined
  /** @type {[title: string, format: (pooled: Pooled) => string][]} */
  const figures = [
    ['CPU time per request', ({ cpuUsPerCall }) => time(cpuUsPerCall)],
    ['median latency', ({ p50Us }) => time(p50Us)],
    ['p99 latency', ({ p99Us }) => time(p99Us)],
    ['p99.9 latency', ({ p999Us }) => time(p999Us)],
    ['anonymous memory per member', (pooled) => `${mebibytesPerMember(pooled, README_SETUP.members)} MiB`],
  ]
  return table(
    [`${RATE} requests per second; ${machine}`, nameOf(etcd), 'etcd-ts'],
    figures.map(([title, format]) => [title, format(theirs), format(ours)]),
  )
}
