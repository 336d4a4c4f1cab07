// @ts-check
// `node benchmarks/watch-burst.mjs [--watchers N] [--puts N] [--rounds N] [--only ROUTE] [--distinct] ETCD...`: a burst of small puts to a prefix that
// hundreds of connections watch, on every route, with this build and with each of the given programs.
//
// With --distinct, each gRPC watcher has a range of its own, so that a proxy cannot merge them.
// Meanwhile, another client reads an unrelated key from the process that serves the watchers. Its longest wait is also given in the CPU
// time that this process used during it, which depends less on the machine's load. Each figure is the median of its rounds. Linux only.
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { inParallel } from './fill.mjs'
import { findEtcd } from './find-etcd.mjs'
import { Connection } from './h2-connection.mjs'
import { medianOf } from './loads.mjs'
import { Server } from './servers.mjs'
import { started } from './started.mjs'
import { table, time } from './table.mjs'
import { creation } from './watchers.mjs'

const { Put, Range } = etcdserverpb.KVService
const WRITERS = 16
const FAILURES_MAX = 1000
/** The watchers count as lost if none has received anything for this long. */
const SILENCE_MS = 15_000
const [key, rangeEnd, lastKey] = [Buffer.from('/svc/'), Buffer.from('/svc0'), Buffer.from('/svc/last')]
const createJson = JSON.stringify({
  create_request: { key: key.toString('base64'), range_end: rangeEnd.toString('base64') },
})

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    watchers: { type: 'string', default: '500' },
    puts: { type: 'string', default: '3000' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string', default: '' },
    distinct: { type: 'boolean', default: false },
  },
})
const [watchers, puts] = [Number(options.watchers), Number(options.puts)]
const programs = [fileURLToPath(new URL('../bin/etcd', import.meta.url)), ...positionals.map(findEtcd)]

/**
 * Resolves once the watcher is created, with the function that closes its connection. The watcher decodes nothing, so that it
 * leaves the CPU to the server.
 *
 * @typedef {(port: number, onData: (hasLast: boolean) => void) => Promise<() => void>} Watch
 */

/** @type {Watch} */
async function watchByGrpc(port, onData) {
  const connection = await Connection.open(port)
  /** @type {{ onMessage: unknown, send(bytes: Buffer): void }} */
  const stream = connection.call(etcdserverpb.WatchService.Watch.path)
  await new Promise((resolve) => {
    stream.onMessage = resolve
    stream.send(
      creation({ key, rangeEnd: options.distinct ? Buffer.concat([rangeEnd, randomBytes(8)]) : rangeEnd }),
    )
  })
  // The last put has no value, so its response ends with its key, two revisions and the version.
  stream.onMessage = (/** @type {Buffer} */ buffer, /** @type {number} */ _, /** @type {number} */ to) =>
    onData(buffer[to - 1] === 1 && buffer.subarray(Math.max(0, to - 32), to).includes(lastKey))
  return () => connection.close()
}

/** @param {...(string | Buffer)} requests each is sent once the server has responded to the one before @returns {Watch} */
function watchByJson(...requests) {
  return async (port, onData) => {
    const socket = connect(port, '127.0.0.1')
    let tail = ''
    let onText = () => {}
    socket.on('data', (/** @type {Buffer} */ bytes) => {
      tail = (tail + bytes.toString('latin1', Math.max(0, bytes.length - 256))).slice(-256)
      onText()
    })
    for (const request of requests) {
      socket.write(request)
      await once(socket, 'data')
    }
    while (!tail.includes('"created"')) await once(socket, 'data')
    onText = () => onData(tail.includes(lastKey.toString('base64')))
    return () => socket.destroy()
  }
}

const upgrade = 'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13'
/** @type {{ name: string, watch: Watch, isProxied?: boolean }[]} */
const routes = [
  { name: 'gRPC', watch: watchByGrpc },
  {
    name: 'HTTP',
    watch: watchByJson(
      `POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: ${createJson.length}\r\n\r\n${createJson}`,
    ),
  },
  {
    name: 'WebSocket',
    watch: watchByJson(
      `GET /v3/watch HTTP/1.1\r\nHost: a\r\n${upgrade}\r\nSec-WebSocket-Key: ${'A'.repeat(22)}==\r\n\r\n`,
      // A text frame whose mask is zero.
      Buffer.concat([Buffer.of(0x81, 0x80 + createJson.length, 0, 0, 0, 0), Buffer.from(createJson)]),
    ),
  },
  { name: 'gRPC proxy', watch: watchByGrpc, isProxied: true },
]

/** @param {string} program @param {Server} member @returns {Promise<Server>} */
async function startProxy(program, member) {
  const proxy = new Server('proxy', [program])
  started.push(proxy)
  await proxy.choosePorts()
  const { host } = new URL(proxy.clientUrl)
  const flags = [`--endpoints=${member.clientUrl}`, `--listen-addr=${host}`, `--advertise-client-url=${host}`]
  proxy.child = spawn(program, ['grpc-proxy', 'start', ...flags], {
    cwd: proxy.folder,
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  proxy.child.stderr.resume()
  while (!(await proxy.isHealthy())) await sleep(50)
  return proxy
}

/** @param {string} program @param {(typeof routes)[number]} route @returns {Promise<number[]>} the cells of a row */
async function burst(program, { watch, isProxied }) {
  const member = new Server('member', [program])
  started.push(member)
  await member.start()
  const server = isProxied ? await startProxy(program, member) : member
  const complete = new Set()
  const closers = []
  let [responses, completeMs] = [0, NaN]
  for (let i = 0; i < watchers; i++) {
    const close = await watch(Number(new URL(server.clientUrl).port), (hasLast) => {
      responses++
      if (hasLast && complete.add(i).size === watchers) completeMs = performance.now()
    })
    closers.push(close)
  }
  // A proxy merges its watchers in the background.
  await sleep(2000)

  const [writer, reader] = [member.client(), server.client()]
  let failures = 0
  /** An overloaded server lets requests time out. @param {() => Promise<unknown>} call */
  const retried = async (call) => {
    while (
      await call().then(
        () => false,
        () => true,
      )
    ) {
      if (++failures > FAILURES_MAX) throw new Error(`${program} keeps failing requests`)
    }
  }
  const read = () =>
    retried(() => reader.unary(Range.path, Range.request.encode({ key: Buffer.from('other') })))
  const put = (/** @type {etcdserverpb.PutRequestInit} */ request) =>
    retried(() => writer.unary(Put.path, Put.request.encode(request)))
  await read()
  const [beganMs, cpuBefore] = [performance.now(), server.cpuSeconds()]
  const writing = inParallel(puts, WRITERS, (/** @type {number} */ i) =>
    put({ key: Buffer.from(`/svc/${i}`), value: Buffer.alloc(60) }),
  ).then(() => put({ key: lastKey }))
  let [waitMs, waitCpu, seen, seenMs] = [0, 0, 0, beganMs]
  while (complete.size < watchers && performance.now() - seenMs < SILENCE_MS) {
    const [sentMs, cpu] = [performance.now(), server.cpuSeconds()]
    await read()
    waitMs = Math.max(waitMs, performance.now() - sentMs)
    waitCpu = Math.max(waitCpu, server.cpuSeconds() - cpu)
    await sleep(20)
    if (responses > seen) [seen, seenMs] = [responses, performance.now()]
  }
  await writing
  const cpu = server.cpuSeconds() - cpuBefore
  for (const close of closers) close()
  for (const client of [writer, reader]) client.close()
  for (const each of [server, member]) each.kill()
  return [
    waitCpu * 1e6,
    waitMs * 1e3,
    (completeMs - beganMs) * 1e3,
    cpu * 1e6,
    failures,
    watchers - complete.size,
  ]
}

const rows = []
for (const route of routes.filter(({ name }) => name.includes(options.only))) {
  for (const [i, program] of programs.entries()) {
    const name = positionals[i - 1] ?? 'this build'
    /** @type {number[][]} */
    const rounds = []
    while (rounds.length < Number(options.rounds)) {
      process.stderr.write(`${route.name}, ${name}: round ${rounds.length + 1} of ${options.rounds} ...\n`)
      rounds.push(await burst(program, route))
    }
    const median = (/** @type {number} */ cell) => medianOf(rounds.map((round) => round[cell]))
    rows.push([route.name, name, ...[0, 1, 2, 3].map((cell) => time(median(cell))), median(4), median(5)])
  }
}
const head = [
  'longest read, CPU time',
  'by the clock',
  'until all have all events',
  'CPU time',
  'failed requests',
  'watchers lost',
]
console.log(table([`${watchers} watchers, ${puts} puts`, 'program', ...head], rows))
