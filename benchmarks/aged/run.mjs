// @ts-check
// `node benchmarks/aged/run.mjs [--minutes 60] [--objects 170000] PROGRAM...`: whether a member gets worse as its store ages.
// Each PROGRAM is an `etcd`. They run at the same time, and a row of figures is printed after each sixth of the run.
import { fork, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { Latencies } from '../latencies.mjs'
import { Server, freePort, statusOf } from '../servers.mjs'
import { started } from '../started.mjs'
import { Churn } from './churn.mjs'

const PERIODS = 6
const TICK_MS = 5
const ROUND_TRIP_MS = 30
const ETCDCTL = fileURLToPath(new URL('../../bin/etcdctl', import.meta.url))

const { values, positionals: programs } = parseArgs({
  allowPositionals: true,
  options: { minutes: { type: 'string', default: '60' }, objects: { type: 'string', default: '170000' } },
})
const periodMs = (Number(values.minutes) * 60_000) / PERIODS
const objects = Number(values.objects)
if (programs.length === 0 || !(periodMs > 0 && objects > 0))
  throw new Error('usage: run.mjs [--minutes NUMBER] [--objects NUMBER] PROGRAM...')

/**
 * Starts a continuous backup over a long link, and waits for its first snapshot. The second falls into the fourth period.
 *
 * @param {Server} server
 * @returns a function that returns the age of the recovery point in seconds
 */
async function startBackup(server) {
  const port = await freePort()
  const target = Number(new URL(server.clientUrl).port)
  const link = JSON.stringify({ roundTripMs: ROUND_TRIP_MS, routes: [[port, target]] })
  await once(fork(new URL('../scale/delaying-proxy.mjs', import.meta.url), [link]), 'message')
  const metrics = join(server.folder, 'backup.prom')
  const flags = [`--endpoints=127.0.0.1:${port}`, `--every=${3.5 * periodMs}ms`, `--metrics-file=${metrics}`]
  const backup = spawn(ETCDCTL, ['snapshot', 'save', ...flags, join(server.folder, 'backups')], {
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  backup.on('exit', (code) => {
    throw new Error(`the backup exited with ${code}`)
  })
  started.unshift({ kill: () => backup.kill('SIGKILL'), remove: () => undefined })
  const point = () => Number(/^etcd_backup_restorable\S+ (\S+)/m.exec(readFileSync(metrics, 'utf8'))?.[1])
  while (!existsSync(metrics) || !(point() > 0)) await sleep(200)
  return () => Date.now() / 1000 - point()
}

/** @param {string} program */
async function prepare(program) {
  const server = new Server('aged', [program, `--quota-backend-bytes=${8 * 2 ** 30}`])
  started.push(server)
  await server.start()
  const churn = new Churn(server, objects)
  await churn.prepare()
  return { program, server, churn, recoveryPoint: await startBackup(server) }
}

/**
 * Sends requests on schedule, whether or not earlier ones have returned.
 *
 * @param {Awaited<ReturnType<typeof prepare>>} subject
 * @param {number} period
 */
async function measure({ program, server, churn, recoveryPoint }, period) {
  const latencies = new Latencies()
  let [requests, failed, memoryBytes, lagSeconds] = [0, 0, 0, 0]
  /** @type {<Result>(request: Promise<Result>) => Promise<Result>} */
  const timed = (request) => {
    const sentMs = performance.now()
    requests++
    return request.finally(() => latencies.add(performance.now() - sentMs))
  }
  /** @type {[everyMs: number, send: () => Promise<unknown>][]} */
  const schedule = [
    [5, () => timed(churn.update())],
    [10, () => timed(churn.get())],
    [50, async () => timed(churn.addEvent(await timed(churn.grant())))],
    [5000, () => timed(churn.list())],
    [60_000, () => timed(churn.compact())],
  ]
  const startMs = performance.now()
  const cpuSeconds = server.cpuSeconds()
  for (let ms = 0; ms < periodMs; ms += TICK_MS) {
    const earlyMs = startMs + ms - performance.now()
    if (earlyMs > 0) await sleep(earlyMs)
    for (const [everyMs, send] of schedule) if (ms % everyMs === 0) send().catch(() => failed++)
    if (ms % 250 !== 0) continue
    memoryBytes = Math.max(memoryBytes, server.anonymousBytes())
    lagSeconds = Math.max(lagSeconds, recoveryPoint())
  }
  const cells = [
    `${Math.round(((server.cpuSeconds() - cpuSeconds) * 1e6) / requests)} µs`,
    `${(latencies.percentileUs(0.99) / 1000).toFixed(1)} ms`,
    `${Math.round(memoryBytes / 1e6)} MB`,
    `${Math.round(Number((await statusOf(server)).dbSize) / 1e6)} MB`,
    `${lagSeconds.toFixed(1)} s`,
  ]
  console.log(`| ${[program, period, ...cells, failed].join(' | ')} |`)
}

console.error('Filling the stores and taking their first snapshots ...')
const subjects = await Promise.all(programs.map(prepare))
console.log(
  '| program | period | CPU time per request | p99 | peak memory | file | oldest recovery point | failed |',
)
await Promise.all(
  subjects.map(async (subject, i) => {
    // The members compact in turn.
    await sleep((i * Math.min(60_000, periodMs)) / subjects.length)
    for (let period = 1; period <= PERIODS; period++) await measure(subject, period)
  }),
)
process.exit()
