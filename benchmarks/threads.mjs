// `node benchmarks/threads.mjs [ETCD [ROUNDS]]`: measures each thread's CPU time per request and etcd's total, and
// derives the throughput ratio on machines with more cores. Linux only.
import { readFileSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { root, setup } from '../scripts/setup.mjs'

await setup()
const { findEtcd } = await import('./find-etcd.mjs')
const { calls, flights, h2loadRound, medianOf, put } = await import('./loads.mjs')
const { Server } = await import('./servers.mjs')
const { started } = await import('./started.mjs')

const [etcd = 'etcd', rounds = '5'] = process.argv.slice(2)
const CORES = [2, 4, 8, 16]
const CALLS = 20_000
const THREADS = ['main', 'V8', 'disk-sync', 'pool']
const VARIANTS = [
  { title: '', hasTls: false },
  { title: ', TLS', hasTls: true },
]

/** Microseconds of CPU time of each thread of a process, by id. */
function threadsOf(pid) {
  const ids = readdirSync(`/proc/${pid}/task`)
  return ids.map((id) => {
    const [spentNs] = readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'utf8').split(' ')
    return { id, us: Number(spentNs) / 1000 }
  })
}

/** A member whose threads have names. */
class ThreadedServer extends Server {
  start() {
    process.env.BENCH_THREAD_NAMES = join(this.folder, 'threads.json')
    return super.start()
  }

  /** Microseconds of CPU time by thread. Whatever started after the last worker belongs to libuv's pool. */
  threadUs() {
    const names = JSON.parse(readFileSync(join(this.folder, 'threads.json'), 'utf8'))
    const times = Object.fromEntries(THREADS.map((name) => [name, 0]))
    const { pid } = this.child
    for (const { id, us } of threadsOf(pid)) times[names[id] ?? 'pool'] += us
    return times
  }
}

/** Microseconds a call: by thread, and etcd's in all. */
async function measure(ours, theirs, load) {
  const [each, all] = [[], []]
  await h2loadRound(ours, load, [CALLS])
  await h2loadRound(theirs, load, [CALLS])
  for (let i = 0; i < Number(rounds); i++) {
    const before = ours.threadUs()
    await h2loadRound(ours, load, [CALLS])
    const after = ours.threadUs()
    each.push(THREADS.map((name) => (after[name] - before[name]) / CALLS))
    all.push((await h2loadRound(theirs, load, [CALLS])).cpuUsPerCall)
  }
  return { times: THREADS.map((_, i) => medianOf(each.map((times) => times[i]))), etcdUs: medianOf(all) }
}

/**
 * Derives the throughput relative to etcd when the server has all cores. A thread uses at most one core.
 * etcd is assumed to scale perfectly, which favors it.
 */
function ratio(cores, times, etcdUs) {
  const total = times.reduce((sum, time) => sum + time, 0)
  return Math.min(cores / total, 1 / Math.max(...times)) / (cores / etcdUs)
}

console.log(`| load | in flight | ${[...THREADS, 'etcd'].join(' | ')} | ${CORES.join(' | ')} |`)
for (const { title, hasTls } of VARIANTS) {
  const preload = ['-r', join(root, 'benchmarks', 'thread-names.cjs')]
  const ours = new ThreadedServer(
    'etcd-ts',
    [process.execPath, ...preload, join(root, 'bin', 'etcd')],
    hasTls,
  )
  const theirs = new Server('etcd', [findEtcd(etcd)], hasTls)
  started.push(ours, theirs)
  for (const server of [ours, theirs]) {
    await server.start()
    const client = server.client()
    await client.unary('/etcdserverpb.KV/Put', put)
    client.close()
  }
  for (const { name, call } of [
    { name: 'Put', call: calls.put },
    { name: 'Range', call: calls.linearizable },
  ]) {
    for (const flight of flights.slice(1)) {
      const { times, etcdUs } = await measure(ours, theirs, { ...flight, parts: [call] })
      const cells = [
        `${name}${title}`,
        flight.inFlight,
        ...[...times, etcdUs].map((us) => `${us.toFixed(1)} µs`),
        ...CORES.map((cores) => `${ratio(cores, times, etcdUs).toFixed(1)}x`),
      ]
      console.log(`| ${cells.join(' | ')} |`)
    }
  }
  for (const server of [ours, theirs]) await server.stop()
}
