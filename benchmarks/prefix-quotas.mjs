// @ts-check
// `node benchmarks/prefix-quotas.mjs [OTHER_BUILD...]`: what --quota-prefix-bytes costs, and how far a burst passes a limit.
//
// The servers run at the same time, so that a noisy machine affects them alike, and each figure is the median of its rounds.
// Every key is in one of 200 directories: half of them have a rule of their own, and a rule for all directories limits the others.
import { fileURLToPath } from 'node:url'
import { etcdserverpb, etcdts } from '@etcd-ts/api'
import { inParallel } from './fill.mjs'
import { medianOf, value } from './loads.mjs'
import { ClusterServer, Server } from './servers.mjs'
import { started } from './started.mjs'

const { Put, Range, Txn } = etcdserverpb.KVService
const { Usage } = etcdts.DiagnosticsService
const PUT_ROUNDS = 21
const START_ROUNDS = 5
const PUTS = 15_000
const KEYS = 1_000_000
const BURST_LIMIT_BYTES = 8 * 2 ** 20
const BURST_VALUE = Buffer.alloc(16 * 1024)

const ours = fileURLToPath(new URL('../bin/etcd', import.meta.url))
const directoryOf = (/** @type {number} */ i) => `/registry/resource-${i % 200}/`
const keyOf = (/** @type {number} */ i) => Buffer.from(`${directoryOf(i)}default/object-${i}`)
const rules = ['/registry/*/', ...Array.from({ length: 99 }, (_, i) => directoryOf(i))]

const servers = [
  ...process.argv.slice(2).map((other, i) => new Server(`build ${i + 1}`, [other])),
  new Server('no rules', [ours]),
  new Server('100 rules', [ours, `--quota-prefix-bytes=${rules.map((rule) => `${rule}=1GiB`).join()}`]),
]
started.push(...servers)

/** @param {number} rounds @param {(server: Server, round: number) => Promise<number>} measure @returns {Promise<number[]>} a median for each server */
async function medians(rounds, measure) {
  const results = /** @type {number[][]} */ ([])
  for (let round = 0; round < rounds; round++)
    results.push(await Promise.all(servers.map((server) => measure(server, round))))
  return servers.map((_, i) => medianOf(results.map((ofRound) => ofRound[i])))
}

/** Puts the keys from `first` on, 64 at a time. @param {Server} server @param {number} first @returns the CPU seconds per put */
async function putKeys(server, first) {
  const client = server.client()
  const before = server.cpuSeconds()
  await inParallel(PUTS, 64, (/** @type {number} */ i) =>
    client.unary(Put.path, Put.request.encode({ key: keyOf(first + i), value })),
  )
  client.close()
  return (server.cpuSeconds() - before) / PUTS
}

/** @param {Server} server @param {number} first */
async function fillUp(server, first) {
  const client = server.client()
  await inParallel((KEYS - first) / 100, 8, (/** @type {number} */ i) => {
    const success = Array.from({ length: 100 }, (_, k) => ({
      request: {
        case: /** @type {const} */ ('requestPut'),
        value: { key: keyOf(first + 100 * i + k), value },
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
    const { quotas = [] } = Usage.response.decode(
      await reader.unary(Usage.path, Usage.request.encode({ prefix })),
    )
    shares.push((quotas[0]?.usedBytes ?? 0) / BURST_LIMIT_BYTES)
  }
  for (const client of [...clients, reader]) client.close()
  await cluster.stop()
  return shares
}

for (const server of servers) await server.start()
const putSeconds = await medians(PUT_ROUNDS, (server, round) => putKeys(server, round * PUTS))
await Promise.all(servers.map((server) => fillUp(server, PUT_ROUNDS * PUTS).then(() => server.stop())))
const startSeconds = await medians(START_ROUNDS, async (server) => {
  await server.start()
  const seconds = server.cpuSeconds()
  await server.stop()
  return seconds
})
for (const server of servers) await server.start()
const updateSeconds = await medians(PUT_ROUNDS, (server, round) => putKeys(server, round * PUTS))
for (const server of servers) await server.stop()
for (const [i, { name }] of servers.entries()) {
  const [put, update] = [putSeconds[i], updateSeconds[i]].map((seconds = 0) => (seconds * 1e6).toFixed(1))
  const start = `${startSeconds[i]?.toFixed(2)} s for a start with a million keys`
  console.log(`${name}: CPU time ${put} µs per new key, ${update} µs per update, ${start}`)
}
for (const size of [3, 5]) {
  const percents = (await burstShares(size)).map((share) => `${Math.round(100 * share)}%`)
  console.log(`${size} members: bursts stopped at ${percents.join(', ')} of the limit`)
}
