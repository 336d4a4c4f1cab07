// SIGTERM stops a member promptly, whatever it is waiting for.
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { once } from 'node:events'
import { join } from 'node:path'
import { test } from 'node:test'
import { ClusterProcess, freeAfter, makeTempDir, ourPrograms, skipWithout } from '@etcd-ts/testkit'
import { PrivateHost, missingForPrivateHost } from './private-host.ts'

/** Twice the promised time, for busy machines. The waits that a stop must cut short take five seconds or more. */
const STOP_MS = 4000
const SILENT_DNS = `dgram.createSocket('udp4', () => console.log('query')).bind(53, '127.0.0.1', () => console.log('bound'))`
const MEMBER =
  'etcd --name=a --initial-cluster=a=http://localhost:2380,b=http://b.test:2380,c=http://c.test:2380'

const missing = missingForPrivateHost()
const skip = skipWithout(missing === undefined, missing ?? '')

for (const { name, command, line } of [
  { name: 'a member without a quorum', command: MEMBER, line: /added remote peer/ },
  { name: 'a member that looks for its cluster', command: `${MEMBER} --initial-cluster-state=auto` },
  { name: 'a gateway', command: 'etcd gateway start', line: /ready to proxy/ },
])
  void test(`${name} stops as PID 1 while DNS is silent`, { skip }, async (t) => {
    const directory = makeTempDir(t, 'stopping')
    writeFileSync(join(directory, 'resolv.conf'), 'nameserver 127.0.0.1\noptions timeout:30\n')
    const host = await PrivateHost.make(t, {
      hosts: '127.0.0.1 localhost\n',
      ipv6: true,
      programs: ourPrograms,
      directory,
    })
    assert.equal((await host.run('mount', '--bind', 'resolv.conf', '/etc/resolv.conf')).code, 0)
    const dns = host.start('node', '-e', SILENT_DNS)
    await dns.log.waitFor(/bound/)
    // /proc is the host's, so it has the process ID that is valid outside the namespace.
    const script = `read pid rest < /proc/self/stat; echo $pid > pid; exec ${command}`
    const program = host.start('unshare', '--pid', '--fork', '--kill-child', 'sh', '-c', script)
    await (line === undefined ? dns.log.waitFor(/query/) : program.log.waitFor(line))
    await host.run('sh', '-c', 'kill $(cat pid)')
    await assert.rejects(program.log.waitFor(/(?!)/, { timeoutMs: STOP_MS }), /exit code 0/)
  })

void test('a leader stops while a request to a peer is pending', async (t) => {
  const cluster = await ClusterProcess.start(t, { size: 1 })
  const learner = await cluster.announce({ learner: true })
  const silent = createServer((socket) => {
    socket.on('error', () => socket.destroy())
    socket.on('data', (bytes) => bytes.includes('GET /version') && silent.emit('version'))
  }).listen(learner.server.peerPort, '127.0.0.1')
  freeAfter(t, () => void silent.close())
  await once(silent, 'version')
  await cluster.member('m1').server.stop(STOP_MS)
})
