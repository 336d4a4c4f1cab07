// What the typical loads cost a bare Node program (bare-member.mjs): a lower bound for etcd-ts on this machine.
// The steady load has no watchers here.
// Usage: node benchmarks/bare-cluster.mjs [SECONDS]
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Kind, Link } from './bare-link.mjs'
import { cpuSecondsOf } from './cpu-time.mjs'
import { anonymousBytesOf } from './servers.mjs'
import { started } from './started.mjs'

const LENGTH_MS = Number(process.argv[2] ?? 5) * 1000
const VALUE_BYTES = 2048
const noise = randomBytes(100 * 1024)

let links = []
const waiting = new Map()
let lastId = 0

function request(kind, payload) {
  links[++lastId % links.length].send(kind, lastId, [payload])
  return new Promise((resolve) => waiting.set(lastId, resolve))
}

function receive(_link, _kind, id) {
  waiting.get(id)()
  waiting.delete(id)
}

const put = (bytes = VALUE_BYTES) => request(Kind.put, noise.subarray(0, bytes))
const get = (keys = 1) => request(Kind.get, Buffer.from(Uint32Array.of(keys * VALUE_BYTES).buffer))

async function steady(rate) {
  const beganMs = performance.now()
  const sent = []
  for (let dueMs = 0; dueMs < LENGTH_MS; dueMs -= (Math.log(1 - Math.random()) * 1000) / rate) {
    const leftMs = beganMs + dueMs - performance.now()
    if (leftMs > 0) await sleep(leftMs)
    sent.push(sent.length % 200 === 199 ? get(500) : Math.random() < 0.5 ? get() : put())
  }
  await Promise.all(sent)
}

async function saturating(inFlight, send) {
  const endMs = performance.now() + LENGTH_MS
  const work = async () => {
    while (performance.now() < endMs) await send()
  }
  await Promise.all(Array.from({ length: inFlight }, work))
}

const loads = {
  idle: () => sleep(LENGTH_MS),
  'steady, 200 per second': () => steady(200),
  'steady, 1,000 per second': () => steady(1000),
  'get, 64 in flight': () => saturating(64, get),
  'list of 500, 8 in flight': () => saturating(8, () => get(500)),
  'put of 2 KiB, 64 in flight': () => saturating(64, put),
  'put of 100 KiB, 16 in flight': () => saturating(16, () => put(noise.length)),
}

async function startMember(peers, leader) {
  const directory = mkdtempSync(join(tmpdir(), 'etcd-ts-bare-'))
  const program = fileURLToPath(new URL('bare-member.mjs', import.meta.url))
  const args = ['--v8-pool-size=1', program, join(directory, 'log'), peers, ...(leader ? [leader.port] : [])]
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] })
  started.push({ kill: () => child.kill(), remove: () => rmSync(directory, { recursive: true }) })
  return { child, port: Number(await once(child.stdout, 'data')) }
}

for (const size of [1, 3]) {
  const members = []
  while (members.length < size) members.push(await startMember(size - 1, members[0]))
  links = members.map(({ port }) => new Link(connect(port, '127.0.0.1'), receive))
  const total = (figureOf) => members.reduce((sum, { child }) => sum + figureOf(child.pid), 0)
  await saturating(4, () => (Math.random() < 0.5 ? get() : put()))
  for (const [name, load] of Object.entries(loads)) {
    const before = { requests: lastId, cpuSeconds: total(cpuSecondsOf) }
    await load()
    const cpuUs = (total(cpuSecondsOf) - before.cpuSeconds) * 1e6
    const requests = lastId - before.requests
    const cpu =
      requests > 0 ? `${(cpuUs / requests).toFixed(1)} µs` : `${(cpuUs / LENGTH_MS / 10).toFixed(1)} %`
    console.log(
      `| ${name} | ${size} | ${cpu} | ${Math.round(total(anonymousBytesOf) / size / 2 ** 20)} MiB |`,
    )
  }
  for (const { child } of members) child.kill()
}
