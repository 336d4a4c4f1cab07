// @ts-check
// `node benchmarks/gateway-lists.mjs [--v2] [--scale N] [--rounds N] ETCD [OTHER_BUILD...]`: the duration and CPU time of large
// lists over HTTP/1.1, through the JSON gateway or, with etcd 3.5 or earlier, the v2 API.
//
// The servers take turns in each round, so that a noisy machine affects them alike. Each figure is the median of its rounds.
import { randomBytes } from 'node:crypto'
import { Agent, request } from 'node:http'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { fill, fillV2, grantLeases } from './fill.mjs'
import { findEtcd } from './find-etcd.mjs'
import { medianOf } from './loads.mjs'
import { Server } from './servers.mjs'
import { started } from './started.mjs'
import { count, table, time } from './table.mjs'

/** @typedef {{ keys: number, valueBytes?: number, hasLease?: boolean }} List */
/** @typedef {{ path: string, body?: string }} Query */

/** @type {List[]} */
const LISTS = [
  { keys: 500, valueBytes: 2048 },
  { keys: 3000, valueBytes: 100 },
  { keys: 100_000, valueBytes: 32 },
  { keys: 100_000, valueBytes: 256, hasLease: true },
  { keys: 20_000, valueBytes: 2048 },
  { keys: 50, valueBytes: 1_000_000 },
]
/** @type {List[]} */
const V2_LISTS = [{ keys: 3000 }, { keys: 100_000 }]
const WARM_UP_ROUNDS = 3
const TXN_BYTES_MAX = 1_000_000

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    v2: { type: 'boolean', default: false },
    scale: { type: 'string', default: '1' },
    rounds: { type: 'string', default: '11' },
  },
})
const [etcd, ...others] = positionals
if (etcd === undefined) throw new Error('name the etcd to compare with: a path, or a version such as 3.7.5')

const v2Flags = flags.v2 ? ['--enable-v2'] : []
const servers = [
  new Server('etcd', [findEtcd(etcd), ...v2Flags]),
  new Server('etcd-ts', [fileURLToPath(new URL('../bin/etcd', import.meta.url)), ...v2Flags]),
  ...others.map((other, i) => new Server(`build ${i + 1}`, [other, ...v2Flags])),
]
started.push(...servers)
const agent = new Agent({ keepAlive: true })

/**
 * @param {Server} server
 * @param {string} name of the list's prefix or directory
 * @param {List} list
 * @returns {Promise<Query>} the request that reads it
 */
async function store(server, name, { keys, valueBytes, hasLease }) {
  if (valueBytes === undefined) {
    await fillV2(server, name, keys)
    return { path: `/v2/keys/${name}` }
  }
  const [lease = 0n] = hasLease ? await grantLeases(server, 1) : []
  const value = randomBytes(valueBytes)
  const perTxn = Math.min(100, Math.floor(TXN_BYTES_MAX / valueBytes))
  await fill(server, `${name}/`, keys, { makeValue: () => value, lease, perTxn })
  return {
    path: '/v3/kv/range',
    body: JSON.stringify({ key: btoa(`${name}/`), range_end: btoa(`${name}0`) }),
  }
}

/**
 * @param {Server} server
 * @param {Query} query
 * @returns {Promise<{ us: number, cpuUs: number }>} the time until the last byte, and the server's CPU time meanwhile
 */
async function read(server, { path, body }) {
  const [beganMs, cpuSeconds] = [performance.now(), server.cpuSeconds()]
  await new Promise((resolve, reject) => {
    const method = body === undefined ? 'GET' : 'POST'
    request(`${server.clientUrl}${path}`, { agent, method }, (response) => {
      if (response.statusCode !== 200) reject(new Error(`${server.name}: status ${response.statusCode}`))
      response.resume().on('end', resolve).on('error', reject)
    })
      .on('error', reject)
      .end(body)
  })
  return { us: (performance.now() - beganMs) * 1000, cpuUs: (server.cpuSeconds() - cpuSeconds) * 1e6 }
}

await Promise.all(servers.map((server) => server.start()))
const rows = []
for (const [i, full] of (flags.v2 ? V2_LISTS : LISTS).entries()) {
  const list = { ...full, keys: Math.ceil(full.keys * Number(flags.scale)) }
  const sides = []
  for (const server of servers) {
    const query = await store(server, `list${i}`, list)
    sides.push({ server, query, rounds: /** @type {{ us: number, cpuUs: number }[]} */ ([]) })
  }
  for (let round = -WARM_UP_ROUNDS; round < Number(flags.rounds); round++) {
    for (const { server, query, rounds } of sides) {
      const result = await read(server, query)
      if (round >= 0) rounds.push(result)
    }
  }
  const values = list.valueBytes === undefined ? '' : ` of ${count(list.valueBytes)} bytes`
  rows.push([
    `${count(list.keys)} keys${values}${list.hasLease ? ', with a lease' : ''}`,
    sides.map(({ rounds }) => time(medianOf(rounds.map(({ us }) => us)))).join(' / '),
    sides.map(({ rounds }) => time(medianOf(rounds.map(({ cpuUs }) => cpuUs)))).join(' / '),
  ])
}
console.log(`Each cell is ${servers.map(({ name }) => name).join(' / ')}.\n`)
console.log(table(['list', 'duration', 'CPU time'], rows))
agent.destroy()
await Promise.all(servers.map((server) => server.stop()))
