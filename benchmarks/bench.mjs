// `npm run bench [-- options]`: real etcd (if installed) and this project's server side by side: the same flags, the
// same disk, the same load, rounds interleaved so that both meet the same machine.
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { cpus, totalmem } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { root, setup } from '../scripts/setup.mjs'
import { chartOf } from './chart.mjs'
import { clientTablesOf, headlinesOf, tableOf } from './table.mjs'

const USAGE = `npm run bench [-- OPTIONS]

  --etcd ETCD     what to compare with: a command, the path of an etcd, or a version from 3.5.0 on, such as 3.7.4, which
                  Go builds (default etcd)
  --rounds N      rounds per load (default 7; the median round counts)
  --seconds S     about how long one round of one load takes (default 1)
  --only TEXT     loads, or rows of --fair, whose name contains TEXT
  --cluster       also three members of each: Put, linearizable Range, time without a leader
  --cluster-only  these alone
  --watch         also watches and leases, in rounds of half the time
  --watch-only    these alone
  --v2            also the v2 API: PUT, GET, waits
  --v2-only       this alone
  --clients       also clients for Node: that of etcd-ts, etcd3, and one made with @grpc/grpc-js
  --clients-only  these alone
  --auth          also etcd-ts with authentication on: Put and Range by a user, beside those without
  --auth-only     this alone
  --tls           also over TLS, with the same certificate
  --tls-only      this alone
  --big           also the store of 1 M keys: memory, start-up, ranges
  --fair          this alone: what one large request costs the others, on three members of each
  --keys N        keys in the store for --fair (default 1000000)
  --docs          put the tables into docs/reference/performance.md and the headlines into README.md, and keep the results and
                  their chart in benchmarks/results

Needs h2load (Debian: nghttp2-client).
`

const { values: options } = parseOptions({
  options: {
    help: { type: 'boolean', short: 'h', default: false },
    etcd: { type: 'string' },
    rounds: { type: 'string', default: '7' },
    seconds: { type: 'string', default: '1' },
    only: { type: 'string', default: '' },
    cluster: { type: 'boolean', default: false },
    'cluster-only': { type: 'boolean', default: false },
    watch: { type: 'boolean', default: false },
    'watch-only': { type: 'boolean', default: false },
    v2: { type: 'boolean', default: false },
    'v2-only': { type: 'boolean', default: false },
    clients: { type: 'boolean', default: false },
    'clients-only': { type: 'boolean', default: false },
    auth: { type: 'boolean', default: false },
    'auth-only': { type: 'boolean', default: false },
    tls: { type: 'boolean', default: false },
    'tls-only': { type: 'boolean', default: false },
    big: { type: 'boolean', default: false },
    fair: { type: 'boolean', default: false },
    keys: { type: 'string', default: '1000000' },
    docs: { type: 'boolean', default: false },
  },
})
if (options.help) {
  process.stdout.write(USAGE)
  process.exit(0)
}
const rounds = Number(options.rounds)
const seconds = Number(options.seconds)
const keys = Number(options.keys)
if (!(rounds >= 1) || !(seconds > 0)) fail('--rounds and --seconds: numbers above 0')
if (!(Number.isInteger(keys) && keys >= 100)) fail('--keys: a whole number from 100 on')

await setup()
// These use the built packages.
const { etcdserverpb } = await import('@etcd-ts/api')
const { findEtcd } = await import('./find-etcd.mjs')
const { BareServer, ClusterServer, Server, isInstalled } = await import('./servers.mjs')
const { measureFair } = await import('./fair/measure.mjs')
const { SNAPSHOT_COUNT } = await import('./fair/rows.mjs')
const { fill } = await import('./fill.mjs')
const { measureClients } = await import('./clients.mjs')
const { signInTo } = await import('./signed-in.mjs')
const { started } = await import('./started.mjs')
const { endGenerators, streamLoadsOf } = await import('./streams.mjs')
const { v2LoadsOf, v2WaitsOf } = await import('./v2-loads.mjs')
const { clusterLoadsOf, loadsOf, measure, medianOf, put, value } = await import('./loads.mjs')

/** Kills of a leader that the median is taken of. */
const LEADERS_LOST = 7

async function timedRange(server, request, repeats) {
  const client = server.client()
  const bytes = etcdserverpb.RangeRequest.encode(request)
  const times = []
  for (let i = 0; i < repeats; i++) {
    const began = performance.now()
    await client.unary('/etcdserverpb.KV/Range', bytes)
    times.push(performance.now() - began)
  }
  client.close()
  return medianOf(times)
}

async function measureBig(servers) {
  const keys = 1_000_000
  const results = {}
  for (const server of servers) {
    process.stderr.write(`1 M keys: ${server.name} ...\n`)
    await server.start()
    const began = performance.now()
    await fill(server, 'big/', keys)
    const fillSeconds = (performance.now() - began) / 1000
    const residentFilled = server.residentBytes()
    await server.stop()
    const startSeconds = await server.start()
    const residentStarted = server.residentBytes()
    const countMs = await timedRange(
      server,
      { key: Buffer.from('big/'), rangeEnd: Buffer.from('big0'), countOnly: true },
      5,
    )
    const pageMs = await timedRange(
      server,
      { key: Buffer.from('big/00500000'), rangeEnd: Buffer.from('big0'), limit: 1000n, serializable: true },
      50,
    )
    const residentAfterReads = server.residentBytes()
    await server.stop()
    results[server.name] = {
      fillSeconds,
      residentFilled,
      startSeconds,
      residentStarted,
      countMs,
      pageMs,
      residentAfterReads,
    }
  }
  return results
}

/** The loads of a single member. */
async function measureLoads(servers) {
  started.push(...servers)
  for (const server of servers) {
    await server.start()
    const client = server.client()
    await client.unary('/etcdserverpb.KV/Put', put)
    client.close()
    await fill(server, 'bench/page/', 500)
  }
  const bare = new BareServer()
  started.push(bare)
  await bare.start()
  const rows = await measure([...servers, bare], loadsOf(options.only), { rounds, seconds })
  for (const server of [...servers, bare]) await server.stop()
  return rows
}

/** How long a cluster acknowledges nothing after its leader was killed. */
async function measureWithoutLeader(clusters) {
  const times = Object.fromEntries(clusters.map((cluster) => [cluster.name, []]))
  for (let i = 0; i < LEADERS_LOST; i++) {
    for (const cluster of clusters) {
      process.stderr.write(`leader of ${cluster.name} killed ...\n`)
      times[cluster.name].push(await cluster.loseLeader(put))
    }
  }
  return Object.fromEntries(
    Object.entries(times).map(([name, each]) => {
      const sorted = each.sort((a, b) => a - b)
      return [name, { medianMs: medianOf(sorted), worstMs: sorted.at(-1), kills: sorted.length }]
    }),
  )
}

if (!isInstalled('h2load')) fail('npm run bench needs h2load (Debian: apt-get install nghttp2-client)')
const ours = new Server('etcd-ts', [join(root, 'bin', 'etcd')])
const etcd = theirEtcd()
const theirs = etcd === undefined ? undefined : new Server('etcd', [etcd])
const servers = theirs === undefined ? [ours] : [theirs, ours]
const report = {
  date: new Date().toISOString().slice(0, 10),
  machine: `${cpus()[0].model.trim()}, ${cpus().length} cores, ${Math.round(totalmem() / 2 ** 30)} GiB, Node ${process.versions.node}`,
  etcd: etcd === undefined ? undefined : versionOf(etcd),
  loads: [],
}
process.once('exit', endGenerators)

const alone = ['cluster-only', 'watch-only', 'v2-only', 'clients-only', 'auth-only', 'tls-only', 'fair']
if (!alone.some((only) => options[only])) report.loads.push(...(await measureLoads(servers)))
if (options.tls || options['tls-only'])
  report.tls = await measureLoads(servers.map(({ name, command }) => new Server(name, command, true)))
if (options.watch || options['watch-only']) {
  const watched = servers.map((server) => new Server(server.name, server.command))
  started.push(...watched)
  for (const server of watched) await server.start()
  report.streams = await measure(watched, streamLoadsOf(options.only), { rounds, seconds: seconds / 2 })
  for (const server of watched) await server.stop()
}
if (options.v2 || options['v2-only']) {
  const v2Servers = [withV2(theirs), ours].filter((server) => server !== undefined)
  const both = v2Servers.map(({ name, command }) => new Server(name, [...command, '--enable-v2']))
  started.push(...both)
  for (const server of both) {
    await server.start()
    await fetch(`http://127.0.0.1:${server.port}/v2/keys/bench/key?value=${value.toString()}`, {
      method: 'PUT',
    })
  }
  report.v2 = [
    ...(await measure(both, v2LoadsOf(options.only), { rounds, seconds })),
    ...(await measure(both, v2WaitsOf(options.only), { rounds, seconds: seconds / 2 })),
  ]
  for (const server of both) await server.stop()
}
if (options.clients || options['clients-only']) {
  const server = new Server(ours.name, ours.command)
  started.push(server)
  await server.start()
  report.clients = measureClients(server, { rounds, seconds })
  await server.stop()
}
if (options.auth || options['auth-only']) {
  const open = new Server('open', ours.command)
  const signedIn = new Server('signed in', ours.command)
  started.push(open, signedIn)
  for (const server of [open, signedIn]) {
    await server.start()
    const client = server.client()
    await client.unary('/etcdserverpb.KV/Put', put)
    client.close()
  }
  await signInTo(signedIn)
  const loads = loadsOf(options.only).filter(({ name }) => /^(?:Put|Range, )/.test(name))
  report.auth = await measure([open, signedIn], loads, { rounds, seconds })
  for (const server of [open, signedIn]) await server.stop()
}
if (options.cluster || options['cluster-only']) {
  const clusters = servers.map((server) => new ClusterServer(server.name, server.command))
  started.push(...clusters)
  for (const cluster of clusters) {
    await cluster.start()
    const client = cluster.client()
    await client.unary('/etcdserverpb.KV/Put', put)
    client.close()
  }
  report.loads.push(...(await measure(clusters, clusterLoadsOf(options.only), { rounds, seconds })))
  report.withoutLeader = await measureWithoutLeader(clusters)
  for (const cluster of clusters) await cluster.stop()
}
if (options.fair) {
  const flags = ['--enable-v2', `--snapshot-count=${SNAPSHOT_COUNT}`]
  const clusters = servers.map((server) => new ClusterServer(server.name, [...server.command, ...flags]))
  started.push(...clusters)
  report.fair = { keys, rows: await measureFair(clusters, keys, options.only) }
}
if (options.big) {
  const big = servers.map((server) => new Server(server.name, server.command))
  started.push(...big)
  report.big = await measureBig(big)
}

if (report.clients !== undefined) {
  const tables = clientTablesOf(report)
  process.stdout.write(`${tables}\n`)
  if (options.docs) replaceTable(join(root, 'docs', 'reference', 'performance.md'), tables, 'clients')
}
if (!options['clients-only']) {
  const table = tableOf(report)
  process.stdout.write(`${table}\n`)
  if (options.docs) {
    const results = join(root, 'benchmarks', 'results')
    writeFileSync(join(results, 'latest.json'), `${JSON.stringify(report, null, 2)}\n`)
    writeFileSync(join(results, 'chart.svg'), chartOf(report))
    replaceTable(join(root, 'docs', 'reference', 'performance.md'), table)
    replaceTable(join(root, 'README.md'), headlinesOf(report))
  }
}

/** Puts lines between the marks `<!-- NAME -->` and `<!-- /NAME -->` of a file. */
function replaceTable(path, lines, name = 'bench') {
  if (lines === undefined) return
  const text = readFileSync(path, 'utf8')
  const marked = new RegExp(`(<!-- ${name} -->\\n)[\\s\\S]*(<!-- /${name} -->)`)
  writeFileSync(path, text.replace(marked, `$1${lines}\n$2`))
}

/** The etcd to compare API 2 with, which releases from 3.6 on do not have: then it is the installed one. */
function withV2(server) {
  if (server === undefined) return undefined
  const [, minor] = /(\d+)\.\d+$/.exec(report.etcd)
  if (Number(minor) < 6) return server
  if (!isInstalled('etcd')) return undefined
  report.v2Etcd = versionOf('etcd')
  return new Server('etcd', ['etcd'])
}

function versionOf(command) {
  return execFileSync(command, ['--version'], { encoding: 'utf8' }).split('\n')[0]
}

/** The command of the etcd to compare with; undefined if none was asked for and none is installed. */
function theirEtcd() {
  if (options.etcd === undefined && !isInstalled('etcd')) {
    process.stderr.write('etcd is not installed: measuring etcd-ts alone\n')
    return undefined
  }
  try {
    return findEtcd(options.etcd ?? 'etcd')
  } catch (error) {
    return fail(`--etcd: ${error.message}`)
  }
}

function parseOptions(config) {
  try {
    return parseArgs(config)
  } catch (error) {
    return fail(`${error.message}\n\n${USAGE}`)
  }
}

function fail(text) {
  process.stderr.write(`${text}\n`)
  process.exit(1)
}
