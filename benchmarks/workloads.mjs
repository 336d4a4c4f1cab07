// The loads that clusters typically have: etcd's Go client, 20,000 keys of 2 KiB, and ordinary request rates.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { etcdserverpb } from '@etcd-ts/api'
import { cpuSecondsOf, mainThreadSecondsOf } from './cpu-time.mjs'
import { buildGoClient } from './go-client.mjs'
import { medianOf } from './loads.mjs'
import { ClusterServer, tlsFiles } from './servers.mjs'
import { started } from './started.mjs'

const ROUNDS_MAX = 3
const ROUND_SECONDS_MIN = 5
/** V8 has compiled most of a member's hot code after this long. */
const FIRST_WARM_UP_SECONDS = 15
const WARM_UP_SECONDS = 1
/** An automatic defragmentation starts half a minute after the last compaction, and has finished by then. */
const AFTER_BURST_SECONDS = 60
const IDLE_SECONDS = 30
/** A round of large puts writes gigabytes. */
const FLAGS = [`--quota-backend-bytes=${16 * 2 ** 30}`]

const fill = { name: 'first fill, 64 in flight', flags: { load: 'fill' } }
/** @param secondsMin the length of a round, which must hold enough requests for its median and CPU time to repeat */
const steadyAt = (rate, secondsMin) => ({
  name: `steady, ${rate.toLocaleString('en-US')} per second`,
  flags: { load: 'steady', rate },
  secondsMin,
})
const steady = [steadyAt(200, 10), steadyAt(1000)]
const light = steadyAt(10, 15)
const reads = [
  { name: 'get, 64 in flight', flags: { load: 'get' } },
  { name: 'list of 500, 8 in flight', flags: { load: 'list', 'in-flight': 8 } },
]
const put = { name: 'put of 2 KiB, 64 in flight', flags: { load: 'put' } }
const largePut = {
  name: 'put of 100 KiB, 16 in flight',
  flags: { load: 'put', prefix: '/large', keys: 200, 'value-bytes': 100 * 1024, 'in-flight': 16 },
}

/** The loads of each setup run in this order on the same processes. */
const setups = [
  { members: 1, loads: [...steady, ...reads, put, largePut] },
  { members: 3, loads: [...steady, light, ...reads, put, largePut] },
  { members: 3, tls: 'mutual', isWarmOnly: true, loads: [...steady, put] },
]

/** The loads of the README's tables, which are few so that several runs can be compared. */
const readmeSetup = { members: 3, isWarmOnly: true, loads: [steady[0], reads[0], put] }

/**
 * @param programs the servers to compare, as `{ name, command }`
 * @param only measures only the rows whose label contains this text
 * @returns `{ rounds, seconds, fresh, warm }` with one row per load and setup; undefined without Go
 */
export async function measureWorkloads(programs, { rounds, seconds, only, readme }) {
  const generator = buildGoClient('workload')
  if (generator === undefined) return undefined
  const bench = new Workloads(
    generator,
    programs,
    Math.min(rounds, ROUNDS_MAX),
    Math.max(seconds, ROUND_SECONDS_MIN),
    only,
  )
  for (const setup of readme ? [readmeSetup] : setups) await bench.measure(setup)
  return { rounds: bench.rounds, seconds: bench.seconds, fresh: bench.fresh, warm: bench.warm }
}

class Workloads {
  fresh = []
  warm = []

  constructor(generator, programs, rounds, seconds, only) {
    Object.assign(this, { generator, programs, rounds, seconds, only })
  }

  async measure({ members, tls, isWarmOnly, loads }) {
    const setup = `${members === 1 ? 'one member' : 'three members'}${tls ? ', mutual TLS' : ''}`
    const isWanted = (name) => `${name}, ${setup}`.includes(this.only)
    const start = async ({ name, command }) => {
      const cluster = new ClusterServer(name, [...command, ...FLAGS], { members, tls })
      started.push(cluster)
      await cluster.start()
      return cluster
    }
    const row = (name, results) => ({ name, setup, members, results })

    const freshNames = ['idle', fill.name, steady[0].name]
    if (!isWarmOnly && freshNames.some(isWanted)) {
      const rounds = await this.#byTurns(`fresh, ${setup}`, this.programs, async (program) => {
        const cluster = await start(program)
        await sleep(WARM_UP_SECONDS * 1000)
        const results = [
          await this.#idle(cluster),
          await this.#round(cluster, fill),
          await this.#round(cluster, steady[0]),
        ]
        await discard(cluster)
        return results
      })
      this.fresh.push(
        ...freshNames.map((name, i) =>
          row(
            name,
            mediansOf(rounds, (results) => results[i]),
          ),
        ),
      )
    }

    const wanted = loads.filter(({ name }) => isWanted(name))
    if (wanted.length === 0) return
    const clusters = []
    for (const program of this.programs) {
      clusters.push(await start(program))
      await this.#round(clusters.at(-1), fill)
      await this.#round(clusters.at(-1), steady[1], FIRST_WARM_UP_SECONDS)
    }
    for (const load of wanted) {
      const round = async (cluster, seconds) => {
        const result = await this.#round(cluster, load, seconds)
        if (load.flags.load === 'put') await compact(cluster)
        return result
      }
      for (const cluster of clusters) await round(cluster, WARM_UP_SECONDS)
      const rounds = await this.#byTurns(`${load.name}, ${setup}`, clusters, round)
      this.warm.push(row(load.name, mediansOf(rounds)))
    }
    if (wanted.includes(largePut)) {
      await sleep(AFTER_BURST_SECONDS * 1000)
      const idle = await Promise.all(
        clusters.map(async (each) => [each.name, await this.#idle(each, IDLE_SECONDS)]),
      )
      this.warm.push(row('idle, a minute later', Object.fromEntries(idle)))
    }
    for (const cluster of clusters) await discard(cluster)
  }

  /** @returns the results of all rounds, by the name of the server */
  async #byTurns(label, servers, round) {
    const results = Object.fromEntries(servers.map(({ name }) => [name, []]))
    for (let i = 1; i <= this.rounds; i++) {
      process.stderr.write(`${label}: round ${i} of ${this.rounds} ...\n`)
      for (const server of servers) results[server.name].push(await round(server))
    }
    return results
  }

  async #idle(cluster, seconds = this.seconds) {
    const before = cluster.cpuSeconds()
    await sleep(seconds * 1000)
    return { cores: (cluster.cpuSeconds() - before) / seconds, anonymousBytes: cluster.anonymousBytes() }
  }

  #round(cluster, { flags, secondsMin = 0 }, length = Math.max(this.seconds, secondsMin)) {
    return runLoad(this.generator, cluster, flags, length)
  }
}

/** Runs one round of a load. @param generator the program of go-client/workload */
export async function runLoad(generator, cluster, flags, length) {
  const endpoints = cluster.members.map(({ clientUrl }) => clientUrl).join()
  const all = { ...flags, endpoints, seconds: length, ...(cluster.tls && tlsFiles) }
  const args = Object.entries(all).map(([name, value]) => `-${name}=${value}`)
  const child = spawn(generator, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]()
  const nextLine = async () => {
    const { value, done } = await lines.next()
    if (done) throw new Error(`the load ${flags.load} failed on ${cluster.name}`)
    return value
  }
  await nextLine()
  const pids = cluster.members.map(({ child }) => child.pid)
  const [processes, mainThreads] = [cpuSecondsOf, mainThreadSecondsOf].map((secondsOf) => {
    const before = pids.map(secondsOf)
    return (count) => pids.map((pid, i) => ((secondsOf(pid) - before[i]) * 1e6) / count)
  })
  child.stdin.write('\n')
  const { count, seconds, ...latencies } = JSON.parse(await nextLine())
  const membersUs = processes(count)
  const cpu = {
    cpuUsPerCall: membersUs.reduce((sum, us) => sum + us),
    busiestMemberUsPerCall: Math.max(...membersUs),
    busiestMainThreadUsPerCall: Math.max(...mainThreads(count)),
  }
  const anonymousBytes = cluster.anonymousBytes()
  child.stdin.end()
  await exited
  return { rate: count / seconds, ...cpu, ...latencies, anonymousBytes }
}

/** Discards the history of a round, and waits until every member has done so. */
async function compact(cluster) {
  const client = cluster.client()
  const { KVService, MaintenanceService } = etcdserverpb
  const call = async ({ path, request, response }, message) =>
    response.decode(await client.unary(path, request.encode(message)))
  const { header } = await call(MaintenanceService.Status, {})
  await call(KVService.Compact, { revision: BigInt(header.revision), physical: true })
  client.close()
  await cluster.calm()
}

export async function discard(cluster) {
  await cluster.stop()
  cluster.remove()
}

/** @returns the median of each figure over the rounds, by the name of the server */
function mediansOf(rounds, select = (round) => round) {
  const medians = (all) =>
    Object.fromEntries(Object.keys(all[0]).map((field) => [field, medianOf(all.map((each) => each[field]))]))
  return Object.fromEntries(Object.entries(rounds).map(([name, all]) => [name, medians(all.map(select))]))
}
