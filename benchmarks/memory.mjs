// How much memory a member needs: it fills its quota, restarts, compacts, defragments, and sends a snapshot to a client and to a
// joining member. Prints the peak of anonymous memory in each step; the pages of the mapped database can be evicted. Linux only.
//
// Usage: node benchmarks/memory.mjs [--quota-mib 2048] [--value-bytes 16000] [--limit-mib N --cgroup DIRECTORY]
// With a limit, each member runs in a new cgroup below DIRECTORY, a memory cgroup (v1 or v2) in which this user may create others.
import { execFile } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parseArgs, promisify } from 'node:util'
import { etcdserverpb } from '@etcd-ts/api'
import { limited } from './cgroups.mjs'
import { fill } from './fill.mjs'
import { Server } from './servers.mjs'
import { started } from './started.mjs'

const MIB = 2 ** 20
const SAMPLE_MS = 20
const TXN_BYTES = 256 * 1024
const IN_FLIGHT = 8
const { values: options } = parseArgs({
  options: {
    'quota-mib': { type: 'string', default: '2048' },
    'value-bytes': { type: 'string', default: '16000' },
    'limit-mib': { type: 'string' },
    cgroup: { type: 'string' },
  },
})
if ((options['limit-mib'] === undefined) !== (options.cgroup === undefined))
  throw new Error('--limit-mib and --cgroup need each other')
const quotaBytes = Number(options['quota-mib']) * MIB
const value = randomBytes(Number(options['value-bytes']))
const bin = (name) => fileURLToPath(new URL(`../bin/${name}`, import.meta.url))

function member(name, ...flags) {
  const common = [`--quota-backend-bytes=${quotaBytes}`, '--max-txn-ops=10000']
  const server = new Server(name, [
    ...limited(options.cgroup, name, options['limit-mib'] * MIB),
    bin('etcd'),
    ...common,
    ...flags,
  ])
  started.push(server)
  return server
}

function anonymousBytes({ child }) {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return 0
  return Number(/^RssAnon:\s*(\d+)/m.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1] ?? 0) * 1024
}

/** Runs `work`, and prints the peak of each member meanwhile. */
async function step(name, work) {
  const peaks = started.map(() => 0)
  const sample = () => started.forEach((server, i) => (peaks[i] = Math.max(peaks[i], anonymousBytes(server))))
  const timer = setInterval(sample, SAMPLE_MS)
  await work().finally(() => clearInterval(timer))
  sample()
  const figures = started.map((server, i) => `${server.name} ${Math.round(peaks[i] / MIB)} MiB`)
  console.log(`${name.padEnd(28)} ${figures.join(', ')}`)
}

async function etcdctl(server, ...args) {
  const flags = [`--endpoints=${server.clientUrl}`, '--command-timeout=1h', '--keepalive-timeout=1h']
  return (await promisify(execFile)(bin('etcdctl'), [...flags, ...args])).stdout
}

async function statusOf(server) {
  const client = server.client()
  const response = client.unary('/etcdserverpb.Maintenance/Status', new Uint8Array())
  return etcdserverpb.StatusResponse.decode(await response.finally(() => client.close()))
}

/** Puts keys in groups of a hundredth of the quota, until the member rejects one. */
async function fillQuota(server) {
  const perTxn = Math.min(1000, Math.ceil(TXN_BYTES / value.length))
  const count = Math.ceil(quotaBytes / 100 / (value.length + 100))
  for (let group = 0; ; group++) {
    const prefix = `/registry/objects/${String(group).padStart(3, '0')}/`
    try {
      await fill(server, prefix, count, { makeValue: () => value, perTxn, inFlight: IN_FLIGHT })
    } catch (error) {
      if (/database space exceeded/.test(error.message)) return
      if (!/too many requests|timed out/.test(error.message)) throw error
      await setTimeout(1000) // the disk is behind
    }
  }
}

const first = member('first')
await first.start('first')
await step('empty', () => setTimeout(1000))
await step('fill', () => fillQuota(first))
const counted = await etcdctl(first, 'get', '--prefix', '/', '--count-only', '-w', 'fields')
const [, keys] = /"Count" : (\d+)/.exec(counted)
console.log(`${keys} keys, database of ${Math.round((await statusOf(first)).dbSize / MIB)} MiB`)
await etcdctl(first, 'alarm', 'disarm')
await first.stop()
await step('restart', () => first.start('first'))
await step('compact', async () => {
  await etcdctl(first, 'del', '/registry/objects/000/', '/registry/objects/005/')
  await etcdctl(first, 'compaction', '--physical', String((await statusOf(first)).header.revision))
})
await step('defragment', () => etcdctl(first, 'defrag'))
await step('snapshot to a client', async () => {
  const path = join(first.folder, 'snapshot.db')
  await etcdctl(first, 'snapshot', 'save', path)
  rmSync(path)
})
const second = member('second', '--initial-cluster-state=existing')
await second.choosePorts()
await etcdctl(first, 'member', 'add', 'second', '--learner', `--peer-urls=${second.peerUrl}`)
// A learner is healthy once it has the state.
await step('snapshot to a member', () =>
  second.start('second', `first=${first.peerUrl},second=${second.peerUrl}`),
)
console.log(`the second member has ${Math.round((await statusOf(second)).dbSize / MIB)} MiB`)
process.exit()
