// `node benchmarks/growth.mjs [KEYS...]`: measures how the cost of a request grows with the number of keys (default:
// 0.1, 1 and 10 million), and with ten times the usual watches, leases and connections. It reports the CPU time of
// the median round, which is meaningful even on a busy machine. The longest event-loop pause needs an idle one.
import { join } from 'node:path'
import { root, setup } from '../scripts/setup.mjs'

await setup()
const { etcdserverpb } = await import('@etcd-ts/api')
const { fill, grantLeases, keyOf } = await import('./fill.mjs')
const { medianOf } = await import('./loads.mjs')
const { Server } = await import('./servers.mjs')
const { started } = await import('./started.mjs')
const { Watchers, creation } = await import('./watchers.mjs')

const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [100_000, 1_000_000, 10_000_000]
const ROUNDS = 5
const CALLS = 2000
const IN_FLIGHT = 100
const CONNECTIONS = 10
const MEBIBYTE = 2 ** 20
const value = Buffer.alloc(32, 'v')
const FLAGS = ['--quota-backend-bytes=34359738368', '--max-txn-ops=10000']

async function startServer() {
  const server = new Server('etcd-ts', [join(root, 'bin', 'etcd'), ...FLAGS])
  started.push(server)
  await server.start()
  return server
}

/** The requests, by number. Their keys are spread over the whole store. */
function callsOn(keys) {
  const anyKey = () => keyOf('grow/', Math.floor(Math.random() * keys))
  const { PutRequest, RangeRequest, TxnRequest } = etcdserverpb
  const page = { rangeEnd: Buffer.from('grow0'), limit: 100n }
  return {
    put: ['KV/Put', () => PutRequest.encode({ key: anyKey(), value })],
    'put of a new key': ['KV/Put', (i) => PutRequest.encode({ key: Buffer.from(`grow/new/${i}`), value })],
    range: ['KV/Range', () => RangeRequest.encode({ key: anyKey() })],
    'range of 100 keys': ['KV/Range', () => RangeRequest.encode({ key: anyKey(), ...page })],
    txn: [
      'KV/Txn',
      () => {
        const key = anyKey()
        const success = [
          { request: { case: 'requestPut', value: { key, value } } },
          { request: { case: 'requestRange', value: { key } } },
        ]
        return TxnRequest.encode({ success })
      },
    ],
  }
}

/** Makes `count` calls. @returns CPU time of the server for each, in microseconds */
async function round(server, clients, [method, message], first, count) {
  let next = first
  const before = server.cpuSeconds()
  const work = async (_, i) => {
    const client = clients[i % clients.length]
    while (next < first + count) await client.unary(`/etcdserverpb.${method}`, message(next++))
  }
  await Promise.all(Array.from({ length: IN_FLIGHT }, work))
  return ((server.cpuSeconds() - before) * 1e6) / count
}

async function cost(server, name, call, connections = CONNECTIONS) {
  const clients = Array.from({ length: connections }, () => server.client())
  await round(server, clients, call, 0, CALLS)
  await server.longestPauseMs()
  const times = []
  for (let i = 1; i <= ROUNDS; i++) times.push(await round(server, clients, call, i * CALLS, CALLS))
  const pauseMs = await server.longestPauseMs()
  for (const client of clients) client.close()
  print(
    name,
    `${medianOf(times).toFixed(1)} µs`,
    `longest pause ${pauseMs.toFixed(0)} ms`,
    residentOf(server),
  )
}

const residentOf = (server) => `${Math.round(server.residentBytes() / MEBIBYTE)} MiB`
const print = (name, ...figures) => console.log(`  ${name.padEnd(32)} ${figures.join(', ')}`)

async function withKeys(keys) {
  console.log(`${keys.toLocaleString('en')} keys`)
  const server = await startServer()
  await fill(server, 'grow/', keys, { perTxn: 5000, makeValue: () => value })
  for (const [name, call] of Object.entries(callsOn(keys))) await cost(server, name, call)
  await server.stop()
  server.remove()
}

/** Measures the effect of many watches, leases and connections on other requests. */
async function withClients(times) {
  const { put, range } = callsOn(1000)
  console.log(`${times === 1 ? 'the usual' : `${times} times the usual`} watches, leases and connections`)
  const server = await startServer()
  await fill(server, 'grow/', 1000)
  await cost(server, `put, ${10 * times} connections`, put, 10 * times)
  await cost(server, `range, ${10 * times} connections`, range, 10 * times)
  const leases = 10_000 * times
  await grantLeases(server, leases)
  await cost(server, `put, ${leases.toLocaleString('en')} leases`, put)
  const count = 10_000 * times
  const watchers = new Watchers(count, () => undefined)
  const requestOf = (i) => creation({ key: Buffer.from(`idle/${i}`) })
  await watchers.open(server.port, { streams: 20 * times, connections: 20, requestOf })
  await cost(server, `put, ${count.toLocaleString('en')} watches too`, put)
  watchers.close()
  await server.stop()
  server.remove()
}

for (const keys of sizes) await withKeys(keys)
for (const times of [1, 10]) await withClients(times)
