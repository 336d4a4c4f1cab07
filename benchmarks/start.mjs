// `node benchmarks/start.mjs [ROUNDS]`: measures short commands as whole processes, Node's own start-up for
// comparison, and the start of embedded members. The commands alternate. The minimum and the CPU time are the least
// sensitive to noise.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { root, setup } from '../scripts/setup.mjs'

await setup()
const { Server, isInstalled } = await import('./servers.mjs')
const rounds = Number(process.argv[2] ?? 15)

const ours = [join(root, 'bin', 'etcd')]
const server = new Server('etcd-ts', ours)
await server.start()
const get = [`--endpoints=127.0.0.1:${server.port}`, 'get', 'key']
const oneAnswer = `
  const socket = require('node:net').connect(${server.port}, '127.0.0.1')
  socket.write('GET /health HTTP/1.0\\n\\n')
  socket.on('data', () => process.exit())`
const commands = [
  { name: 'Node, empty program', words: ['node', '--eval', ''] },
  { name: 'Node, one response from a socket', words: ['node', '--eval', oneAnswer] },
  { name: 'etcdctl get', words: [join(root, 'bin', 'etcdctl'), ...get] },
]
if (isInstalled('/usr/bin/etcd')) {
  commands.push({ name: "etcd's own etcdctl get", words: ['/usr/bin/etcdctl', ...get] })
}

/** Prints the CPU time of loading the module, and of a start until a key is written and read. */
const embedded = (call) => `
  const spentMs = () => Object.values(process.cpuUsage()).reduce((sum, us) => sum + us / 1000, 0)
  const beganMs = spentMs()
  const { ${call} } = require('etcd-ts/testing')
  const loadedMs = spentMs()
  ${call}().then(async (started) => {
    const etcd = started.client()
    await etcd.put('key', 'value')
    await etcd.get('key')
    console.log(JSON.stringify([loadedMs - beganMs, spentMs() - loadedMs]))
    await started.close()
  })`
const programs = [
  { name: 'startMember, CPU', text: embedded('startMember') },
  { name: 'startCluster, CPU', text: embedded('startCluster') },
]
const loading = 'loading etcd-ts/server, CPU'

const times = new Map([...commands, { name: loading }, ...programs].map(({ name }) => [name, []]))
for (let round = 0; round <= rounds; round++) {
  for (const { name, text } of programs) {
    const { stdout, stderr } = spawnSync('node', ['--eval', text], { cwd: root, encoding: 'utf8' })
    if (stdout === '') throw new Error(`${name} has failed: ${stderr}`)
    const [loadMs, startMs] = JSON.parse(stdout)
    if (round === 0) continue
    times.get(loading).push(loadMs)
    times.get(name).push(startMs)
  }
  for (const { name, words } of commands) {
    const [program, ...args] = words
    const began = performance.now()
    const { status, stderr } = spawnSync(program, args, {
      encoding: 'utf8',
      env: { ...process.env, ETCDCTL_API: '3' },
    })
    if (status !== 0) throw new Error(`${name} exited with ${status}: ${stderr}`)
    // The first round warms up.
    if (round > 0) times.get(name).push(performance.now() - began)
  }
}
await server.stop()
server.remove()

const member = 'etcd until it is healthy, CPU'
times.set(member, [])
for (let round = 0; round < rounds / 3; round++) {
  const started = new Server('etcd-ts', ours)
  await started.start()
  times.get(member).push(started.cpuSeconds() * 1000)
  await started.stop()
  started.remove()
}

for (const [name, all] of times) {
  all.sort((a, b) => a - b)
  const shown = (ms) => `${ms.toFixed(0)} ms`.padStart(8)
  process.stdout.write(`${name.padEnd(36)}${shown(all[all.length >> 1])} (minimum ${shown(all[0]).trim()})\n`)
}
