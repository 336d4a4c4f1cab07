// `node benchmarks/restore.mjs [KEYS [ROUNDS]]`: how long it takes to restore a snapshot with values of 256 bytes, and to start on
// it, with the programs of etcd and with ours. Each restores the same file.
import { spawn } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { root, setup } from '../scripts/setup.mjs'

await setup()
const { fill } = await import('./fill.mjs')
const { cpuSecondsOf } = await import('./cpu-time.mjs')
const { Server } = await import('./servers.mjs')

const keys = Number(process.argv[2] ?? 1_000_000)
const rounds = Number(process.argv[3] ?? 3)
const LOOK_EVERY_MS = 20

const ours = {
  name: 'etcd-ts',
  server: [join(root, 'bin', 'etcd')],
  tool: [process.execPath, join(root, 'bin', 'etcdutl')],
}
const theirs = { name: 'etcd', server: ['/usr/bin/etcd'], tool: ['/usr/bin/etcdctl'] }

/** Runs a program to its end. @returns how long it took, its CPU time, and the most memory that it had */
async function measure([program, ...words]) {
  const began = performance.now()
  const child = spawn(program, words, {
    stdio: ['ignore', 'ignore', 'pipe'],
    env: { ...process.env, ETCDCTL_API: '3' },
  })
  let log = ''
  child.stderr.on('data', (chunk) => (log += chunk))
  let peakBytes = 0
  let cpuSeconds = 0
  const timer = setInterval(() => {
    try {
      const [, kibibytes] =
        /^VmHWM:\s+(\d+) kB/m.exec(readFileSync(`/proc/${child.pid}/status`, 'utf8')) ?? []
      peakBytes = Math.max(peakBytes, Number(kibibytes ?? 0) * 1024)
      cpuSeconds = cpuSecondsOf(child.pid)
    } catch {
      // It has ended.
    }
  }, LOOK_EVERY_MS)
  const code = await new Promise((resolve) => child.once('close', resolve))
  clearInterval(timer)
  if (code !== 0) throw new Error(`${program} exited with ${code}:\n${log}`)
  return { seconds: (performance.now() - began) / 1000, cpuSeconds, peakBytes }
}

const source = new Server('source', ours.server)
await source.start()
await fill(source, 'key', keys)
const snapshot = join(source.folder, 'snapshot.db')
await measure([
  process.execPath,
  join(root, 'bin', 'etcdctl'),
  `--endpoints=127.0.0.1:${source.port}`,
  'snapshot',
  'save',
  snapshot,
])
await source.stop()

for (let round = 1; round <= rounds; round++) {
  for (const { name, server: command, tool } of [theirs, ours]) {
    const server = new Server(name, command)
    await server.choosePorts()
    const member = [`--name=bench`, `--initial-cluster=bench=${server.peerUrl}`]
    const place = [
      `--data-dir=${join(server.folder, 'data')}`,
      `--initial-advertise-peer-urls=${server.peerUrl}`,
    ]
    const restored = await measure([...tool, 'snapshot', 'restore', snapshot, ...member, ...place])
    const startSeconds = await server.start()
    const startCpuSeconds = server.cpuSeconds()
    await server.stop()
    server.remove()
    const total = restored.seconds + startSeconds
    const totalCpu = restored.cpuSeconds + startCpuSeconds
    const part = (title, seconds, cpuSeconds) =>
      `${title} ${seconds.toFixed(1)} s (CPU time ${cpuSeconds.toFixed(1)} s)`
    process.stdout.write(
      `${name.padEnd(8)} ${part('restore', restored.seconds, restored.cpuSeconds)} with ${(restored.peakBytes / 2 ** 20).toFixed(0)} MiB, ` +
        `${part('start', startSeconds, startCpuSeconds)}, ${part('together', total, totalCpu)}\n`,
    )
  }
}
rmSync(source.folder, { recursive: true })
