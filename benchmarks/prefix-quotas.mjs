// @ts-check
// `node benchmarks/prefix-quotas.mjs [OTHER_BUILD...]`: what --quota-prefix-bytes costs, and how far a burst passes a limit.
//
// The servers run at the same time, so that a noisy machine affects them alike, and each figure is the median of its rounds.
// A round has new processes, because V8 does not compile two of them alike. With bin/etcd as OTHER_BUILD, its ratio is that error.
// Every key is in one of 200 directories: half of them have a rule of their own, and a rule for all directories limits the others.
import { fileURLToPath } from 'node:url'
import { etcdserverpb, etcdts } from '@etcd-ts/api'
import { inParallel } from './fill.mjs'
import { medianOf, value } from './loads.mjs'
import { ClusterServer, Server } from './servers.mjs'
import { started } from './started.mjs'
import { time } from './table.mjs'

const { Put, Range, Txn } = etcdserverpb.KVService
const { Usage } = etcdts.DiagnosticsService
const PUT_ROUNDS = 11
const START_ROUNDS = 5
const BATCH = 64
const PUTS = 400 * BATCH
/** Those of the typical loads, and of the cheapest puts that the benchmarks have. */
const VALUE_BYTES = [2048, 256]
const KEYS = 1_000_000
const BURST_LIMIT_BYTES = 8 * 2 ** 20
const BURST_VALUE = Buffer.alloc(16 * 1024)

const ours = fileURLToPath(new URL('../bin/etcd', import.meta.url))
const directoryOf = (/** @type {number} */ i) => `/registry/resource-${i % 200}/`
const keyOf = (/** @type {number} */ i) => Buffer.from(`${directoryOf(i)}default/object-${i}`)
const rules = ['/registry/*/', ...Array.from({ length: 99 }, (_, i) => directoryOf(i))]

const servers = [
  new Server('no rules', [ours]),
  new Server('100 rules', [ours, `--quota-prefix-bytes=${rules.map((rule) => `${rule}=1GiB`).join()}`]),
  ...process.argv.slice(2).map((other, i) => new Server(`build ${i + 1}`, [other])),
]
started.push(...servers)

/**
 * Puts `PUTS` keys from `first` on. The CPU time of a put depends on how many arrive together, so the servers take turns, and each
 * gets the same batches.
 *
 * @param {number} first
 * @param {number} valueBytes
 * @returns {Promise<number[]>} the CPU seconds per put of each server
 */
async function putKeys(first, valueBytes) {
  const value = Buffer.alloc(valueBytes, 'v')
  const clients = servers.map((server) => server.client())
  const before = servers.map((server) => server.cpuSeconds())
  for (let next = first; next < first + PUTS; next += BATCH) {
    const batch = Array.from({ length: BATCH }, (_, i) => Put.request.encode({ key: keyOf(next + i), value }))
    for (const client of clients) await Promise.all(batch.map((put) => client.unary(Put.path, put)))
    clients.push(...clients.splice(0, 1))
  }
  for (const client of clients) client.close()
  return servers.map((server, i) => (server.cpuSeconds() - (before[i] ?? NaN)) / PUTS)
}

/** @param {string} title @param {number[][]} rounds the CPU seconds of each server */
function report(title, rounds) {
  console.log(title)
  for (const [i, { name }] of servers.entries()) {
    const ratios = rounds.map((round) => (round[i] ?? NaN) / (round[0] ?? NaN))
    const [median, least, most] = [medianOf(ratios), Math.min(...ratios), Math.max(...ratios)].map((ratio) =>
      ratio.toFixed(3),
    )
    const took = time(1e6 * medianOf(rounds.map((round) => round[i])))
    console.log(`  ${name}: ${took}${i === 0 ? '' : `, ratio ${median} (${least} to ${most})`}`)
  }
}

/** @param {Server} server */
async function fillUp(server) {
  const client = server.client()
  await inParallel(KEYS / 100, 8, (/** @type {number} */ i) => {
    const success = Array.from({ length: 100 }, (_, k) => ({
      request: {
        case: /** @type {const} */ ('requestPut'),
        value: { key: keyOf(100 * i + k), value },
      },
    }))
    return client.unary(Txn.path, Txn.request.encode({ success }))
  })
  client.close()
}

/** Sends three times the limit at once, spread over all members. @param {number} size @returns the shares of the limit that five bursts reach */
async function burstShares(size) {
  const cluster = new ClusterServer('burst', [ours, `--quota-prefix-bytes=/burst/*/=${BURST_LIMIT_BYTES}`], {
    members: size,
  })
  started.push(cluster)
  await cluster.start()
  const clients = cluster.members.map((/** @type {Server} */ member) => member.client())
  const reader = cluster.client()
  const shares = []
  for (let round = 0; round < 5; round++) {
    const prefix = Buffer.from(`/burst/${round}/`)
    const puts = Array.from({ length: (3 * BURST_LIMIT_BYTES) / BURST_VALUE.length }, async (_, i) =>
      clients[i % size]?.unary(
        Put.path,
        Put.request.encode({ key: Buffer.from(`/burst/${round}/${i}`), value: BURST_VALUE }),
      ),
    )
    await Promise.allSettled(puts)
    await reader.unary(Range.path, Range.request.encode({ key: prefix }))
    const { quotas } = Usage.response.decode(await reader.unary(Usage.path, Usage.request.encode({ prefix })))
    shares.push((quotas[0]?.usedBytes ?? 0) / BURST_LIMIT_BYTES)
  }
  for (const client of [...clients, reader]) client.close()
  await cluster.stop()
  return shares
}

/** @type {Map<string, number[][]>} */
const results = new Map()
/** @param {string} title @param {number[]} seconds */
const record = (title, seconds) => results.set(title, [...(results.get(title) ?? []), seconds])
const startAll = () => Promise.all(servers.map((server) => server.start().then(() => server.cpuSeconds())))
const stopAll = () => Promise.all(servers.map((server) => server.stop()))

for (let round = 1; round <= PUT_ROUNDS; round++) {
  process.stderr.write(`puts: round ${round} of ${PUT_ROUNDS} ...\n`)
  await startAll()
  // The warm-up has new keys, updates and both sizes.
  for (const valueBytes of VALUE_BYTES) await putKeys(0, valueBytes)
  for (const [i, valueBytes] of VALUE_BYTES.entries())
    for (const kind of ['new key', 'update'])
      record(`${kind}, ${valueBytes} bytes`, await putKeys((i + 1) * PUTS, valueBytes))
  await stopAll()
  for (const server of servers) server.remove()
}
process.stderr.write('starts ...\n')
await startAll()
await Promise.all(servers.map(fillUp))
await stopAll()
for (let round = 1; round <= START_ROUNDS; round++) {
  record('start with a million keys', await startAll())
  await stopAll()
}
for (const [title, rounds] of results) report(`CPU time: ${title}`, rounds)
for (const size of [3, 5]) {
  const percents = (await burstShares(size)).map((share) => `${Math.round(100 * share)}%`)
  console.log(`${size} members: bursts stopped at ${percents.join(', ')} of the limit`)
}
