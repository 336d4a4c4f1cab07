// Measures `etcdctl export`, `import` and `ls`, beside the client's own puts of the same keys.
// Usage: node benchmarks/keys.mjs [KEYS] [ETCD]
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { openSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Etcd } from '@etcd-ts/client'
import { Server } from './servers.mjs'
import { started } from './started.mjs'

const bin = fileURLToPath(new URL('../bin', import.meta.url))
const keys = Number(process.argv[2] ?? 1_000_000)
const VALUE = 'x'.repeat(100)
const IN_FLIGHT = 256

async function startServer() {
  const server = new Server('keys', [process.argv[3] ?? join(bin, 'etcd')])
  started.push(server)
  await server.start()
  return server
}

async function etcdctl(server, args, output = 'ignore') {
  const began = performance.now()
  const child = spawn(join(bin, 'etcdctl'), [`--endpoints=${server.clientUrl}`, ...args], {
    stdio: ['ignore', output, 'ignore'],
  })
  let peakKib = 0
  const timer = setInterval(() => {
    peakKib = Number(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8'))?.[1] ?? peakKib)
  }, 50)
  const [code] = await once(child, 'exit')
  clearInterval(timer)
  if (code !== 0) throw new Error(`etcdctl ${args.join(' ')} exited with ${code}`)
  return { ms: performance.now() - began, peakKib }
}

function report(name, { ms, peakKib }) {
  const memory = peakKib ? `, peak ${Math.round(peakKib / 1024)} MiB` : ''
  console.log(`${name}: ${(ms / 1000).toFixed(1)} s, ${Math.round((keys * 1000) / ms)} keys/s${memory}`)
}

const source = await startServer()
const etcd = new Etcd(source.clientUrl)
const began = performance.now()
let next = 0
const putAll = async () => {
  for (let i = next++; i < keys; i = next++)
    await etcd.put(`/app${Math.floor((10 * i) / keys)}/${1e9 + i}`, VALUE)
}
await Promise.all(Array.from({ length: IN_FLIGHT }, putAll))
report(`puts, ${IN_FLIGHT} in flight`, { ms: performance.now() - began })
await etcd.close()

const file = join(source.folder, 'keys.json')
report('export', await etcdctl(source, ['export'], openSync(file, 'w')))
for (const args of [['get', 'none'], ['ls']]) {
  const times = []
  while (times.length < 5) times.push((await etcdctl(source, args)).ms)
  console.log(`${args.join(' ')}: median ${Math.round(times.sort((a, b) => a - b)[2])} ms`)
}
await source.stop()

const target = await startServer()
report('import --apply', await etcdctl(target, ['import', file, '--apply']))
await target.stop()
