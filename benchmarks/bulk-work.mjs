// @ts-check
// `node benchmarks/bulk-work.mjs [--keys N] [--join-keys N] [--rounds N] [--only PART]... ETCD [OTHER_BUILD...]`: the CPU time of
// compactions, HashKV and a join, as ratios to etcd's. README.md describes the parts. Linux only.
import { deepStrictEqual } from 'node:assert'
import { randomBytes } from 'node:crypto'
import { createReadStream, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { finished } from 'node:stream/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { fill } from './fill.mjs'
import { findEtcd } from './find-etcd.mjs'
import { medianOf } from './loads.mjs'
import { IDLE_LOAD } from './scale/history.mjs'
import { addLearner } from './scale/maintenance.mjs'
import { startProbe } from './scale/probe.mjs'
import { newCluster } from './scale/product.mjs'
import { SHORT_LOG } from './scale/store.mjs'
import { watchUsage } from './scale/usage.mjs'
import { call, statusOf } from './servers.mjs'
import { table, time } from './table.mjs'

/** @typedef {import('./servers.mjs').ClusterServer} Cluster */
/** @typedef {{ name: string, command: string, us: Map<string, number>, hashes: number[] }} Product with its figures by row */

const { KVService, MaintenanceService } = etcdserverpb
const PARTS = ['compaction', 'hash', 'p99', 'join']
/** A store has at least this many entries behind it, so that `SHORT_LOG` has dropped the first and a new member needs a snapshot. */
const ENTRIES_MIN = 900
const PER_TXN_MAX = 64
/** More frequent health checks would count towards the CPU time of a join. */
const HEALTH_PAUSE_MS = 100
const value = randomBytes(16_000)

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    keys: { type: 'string', default: '50000' },
    'join-keys': { type: 'string', default: '15000' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string', multiple: true, default: PARTS },
  },
})
const [keys, joinKeys, rounds] = [Number(options.keys), Number(options['join-keys']), Number(options.rounds)]
const parts = new Set(options.only)
if (positionals.length === 0) throw new Error('name the etcd to compare with, such as 3.7.5')
if (!options.only.every((part) => PARTS.includes(part))) throw new Error(`--only takes ${PARTS.join(', ')}`)
if (!(keys >= 10 && joinKeys >= ENTRIES_MIN && rounds >= 1))
  throw new Error(`--keys must be at least 10, --join-keys ${ENTRIES_MIN} and --rounds 1`)

/** @template T @param {() => Promise<T>} work @returns {Promise<T[]>} */
async function repeat(work) {
  const results = []
  while (results.length < rounds) results.push(await work())
  return results
}

/**
 * Waits until the members are idle, and reads their databases into the page cache. Some virtual machines evict idle pages within
 * a minute, and reading them back one by one made a compaction cost etcd ten times the CPU time.
 *
 * @param {Cluster} cluster
 */
async function prepare(cluster) {
  await cluster.calm(IDLE_LOAD)
  for (const { dataDirectory } of cluster.members) {
    const database = join(dataDirectory, 'member', 'snap', 'db')
    await finished(createReadStream(database, { highWaterMark: 2 ** 20 }).resume())
  }
}

/** @param {Cluster} cluster @param {() => Promise<unknown>} work @returns {Promise<number>} the CPU time of all members, in µs */
async function cpuUsOf(cluster, work) {
  await prepare(cluster)
  const io = `/proc/${cluster.leader?.child?.pid}/io`
  const diskBytes = () => Number(/^read_bytes: (\d+)/m.exec(readFileSync(io, 'utf8'))?.[1])
  const [before, stop] = [diskBytes(), watchUsage(cluster.members)]
  await work()
  const { cpuSeconds } = stop()
  const mebibytes = Math.floor((diskBytes() - before) / 2 ** 20)
  if (mebibytes > 0)
    process.stderr.write(
      `  a step of ${time(cpuSeconds * 1e6)} includes reading ${mebibytes} MiB from disk\n`,
    )
  return cpuSeconds * 1e6
}

/**
 * Writes one transaction at a time, so that every product gets the same history.
 *
 * @param {Cluster} cluster @param {number} count @returns {Promise<bigint>} the revision afterwards
 */
async function write(cluster, count, perTxn = PER_TXN_MAX) {
  await fill(cluster, 'bulk/', count, { makeValue: () => value, perTxn, inFlight: 1 })
  return BigInt((await statusOf(cluster)).header.revision)
}

/** @param {Product} product */
async function measureStore(product) {
  const { us, hashes } = product
  const cluster = newCluster(product, 1, SHORT_LOG)
  const overwrite = () => write(cluster, Math.ceil(keys / 10))
  const compact = (/** @type {bigint} */ revision) =>
    call(cluster, KVService.Compact, { revision, physical: true })
  const hash = async (revision = 0n) =>
    hashes.push((await call(cluster, MaintenanceService.HashKV, { revision })).hash)
  const compactionUs = async () => {
    const revision = await overwrite()
    const cpuUs = await cpuUsOf(cluster, () => compact(revision))
    // For this revision, a member returns the hash that the compaction computed.
    await hash(revision)
    return cpuUs
  }
  await cluster.start()
  await write(cluster, keys)
  if (parts.has('compaction')) {
    us.set('compaction, the first after the fill', await compactionUs())
    us.set('compaction, median of the later ones', medianOf(await repeat(compactionUs)))
    await cluster.stop()
    await cluster.start()
    us.set('compaction, the first after a restart', await compactionUs())
  }
  if (parts.has('hash')) {
    // A new revision, whose hash no member remembers.
    const hashUs = () => write(cluster, 1).then(() => cpuUsOf(cluster, hash))
    us.set('HashKV, the first', await hashUs())
    us.set('HashKV, median of the later ones', medianOf(await repeat(hashUs)))
  }
  // Last, because the small puts make the histories differ.
  if (parts.has('p99')) {
    const revisions = await repeat(overwrite)
    await prepare(cluster)
    const stop = await startProbe(cluster.port)
    for (const revision of revisions) await compact(revision)
    const { p99Ms, failedRequests } = await stop()
    if (failedRequests > 0) throw new Error(`${product.name} failed ${failedRequests} small requests`)
    us.set('p99 during compactions, by the clock', p99Ms * 1000)
  }
  await discard(cluster)
}

/** @param {Product} product @returns {Promise<number>} */
async function joinUs(product) {
  const cluster = newCluster(product, 1, SHORT_LOG)
  await cluster.start()
  await write(cluster, joinKeys, Math.min(PER_TXN_MAX, Math.floor(joinKeys / ENTRIES_MIN)))
  // Not `cpuUsOf`: a cluster cannot be prepared while a member has not been started.
  await prepare(cluster)
  const joinLearner = await addLearner(product, cluster, SHORT_LOG)
  for (const member of cluster.members) member.healthPauseMs = HEALTH_PAUSE_MS
  const stop = watchUsage(cluster.members)
  await joinLearner()
  const { cpuSeconds } = stop()
  if (!(await cluster.leader?.metric('etcd_network_snapshot_send_success{.*}')))
    throw new Error(`${product.name} sent no snapshot`)
  await discard(cluster)
  return cpuSeconds * 1e6
}

/** @param {Cluster} cluster */
async function discard(cluster) {
  cluster.kill()
  await cluster.calm()
  cluster.remove()
}

/** @type {(name: string, command: string) => Product} */
const productOf = (name, command) => ({ name, command, us: new Map(), hashes: [] })
const etcd = productOf('etcd', findEtcd(positionals[0]))
const builds = [
  productOf('this build', fileURLToPath(new URL('../bin/etcd', import.meta.url))),
  ...positionals.slice(1).map((path, i) => productOf(`other build ${i + 1}`, findEtcd(path))),
]

for (const product of [etcd, ...builds]) {
  process.stderr.write(`${product.name} ...\n`)
  if (options.only.some((part) => part !== 'join')) await measureStore(product)
  deepStrictEqual(product.hashes, etcd.hashes, `the hashes of ${product.name} differ from etcd's`)
  if (parts.has('join')) product.us.set('join, median', medianOf(await repeat(() => joinUs(product))))
}
const rows = [...etcd.us].map(([row, etcdUs]) => [
  row,
  time(etcdUs),
  ...builds.map(({ us }) => us.get(row) ?? NaN).flatMap((us) => [time(us), (us / etcdUs).toFixed(2)]),
])
console.log(table(['CPU time', etcd.name, ...builds.flatMap(({ name }) => [name, 'ratio'])], rows))
// The probe's thread would keep the process alive.
process.exit()
