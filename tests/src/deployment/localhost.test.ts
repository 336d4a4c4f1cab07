// The README's quick start, with the default addresses, on hosts that differ in what `localhost` stands for.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { findProgram, ourPrograms, repositoryRoot, skipWithout } from '@etcd-ts/testkit'
import { PrivateHost, missingForPrivateHost } from './private-host.ts'
import type { HostProgram } from './three-hosts.ts'

const missing = missingForPrivateHost()
const realCtl = findProgram('etcdctl')
const skip =
  skipWithout(missing === undefined, missing ?? '') ??
  skipWithout(realCtl, 'etcdctl') ??
  skipWithout(findProgram('curl'), 'curl') ??
  false

const V4 = '127.0.0.1 localhost\n'
const V6 = '::1 localhost\n'
const BOTH = ['127.0.0.1', '[::1]']
const PATIENT = ['--dial-timeout=60s', '--command-timeout=60s']
const WAIT = { timeoutMs: 120_000 }

function makeHost(t: TestContext, hosts = V6 + V4, ipv6 = true): Promise<PrivateHost> {
  return PrivateHost.make(t, { hosts, ipv6, programs: ourPrograms })
}

async function startMember(host: PrivateHost, ...flags: readonly string[]): Promise<HostProgram> {
  const member = host.start('etcd', ...flags)
  await member.log.waitFor(/ready to serve client requests/, WAIT)
  return member
}

async function output(host: PrivateHost, ...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await host.run(...words)
  assert.equal(code, 0, `${words.join(' ')}: ${stderr}`)
  return stdout
}

async function assertServes(host: PrivateHost, names: readonly string[], ...places: readonly string[]) {
  for (const name of names)
    for (const place of places) await output(host, 'curl', '-gfsS', `${name}:${place}`)
}

for (const { name, hosts, ipv6 } of [
  { name: '::1, then 127.0.0.1', hosts: V6 + V4, ipv6: true },
  { name: '127.0.0.1, then ::1', hosts: V4 + V6, ipv6: true },
  { name: '::1 alone', hosts: V6, ipv6: true },
  { name: '::1, then 127.0.0.1, without IPv6', hosts: V6 + V4, ipv6: false },
]) {
  void test(`the quick start works where localhost is ${name}`, { skip }, async (t) => {
    const host = await makeHost(t, hosts, ipv6)
    await startMember(host, '--listen-metrics-urls=http://localhost:2381')
    const names = ['localhost', ...(ipv6 ? BOTH : ['127.0.0.1'])]
    await assertServes(host, names, '2379/health', '2380/version', '2381/metrics')
    assert.equal(await output(host, 'etcdctl', ...PATIENT, 'put', 'greeting', 'hello'), 'OK\n')
    assert.equal(await output(host, realCtl!, ...PATIENT, 'get', 'greeting'), 'greeting\nhello\n')
    const v2 = ['ETCDCTL_API=2', 'etcdctl', '--timeout=60s', '--total-timeout=60s']
    assert.equal(await output(host, ...v2, 'set', 'greeting', 'hello'), 'hello\n')
    const program = `
      const etcd = new (require(process.argv[1]).Etcd)('localhost:2379')
      etcd.get('greeting').then(({ value }) => console.log(value)).finally(() => etcd.close())`
    const client = join(repositoryRoot, 'dist', 'client', 'index.js')
    assert.equal(await output(host, 'node', '-e', program, client), 'hello\n')
  })
}

void test(
  'port 0 becomes the same port at every address, and closing frees them all',
  { skip },
  async (t) => {
    const host = await makeHost(t)
    const program = `
    const { startMember } = require(process.argv[1])
    const ask = (port) => Promise.all(${JSON.stringify(BOTH)}.map((name) =>
      fetch('http://' + name + ':' + port + '/version').then(({ status }) => status, () => 'closed')))
    startMember({ listenClientUrls: ['http://localhost:0'] }).then(async (member) => {
      const port = member.endpoints[0].split(':').at(-1)
      const before = await ask(port)
      await member.close()
      console.log(...before, ...(await ask(port)))
    })`
    const embedded = join(repositoryRoot, 'bin', 'embedded.js')
    assert.equal(await output(host, 'node', '-e', program, embedded), '200 200 closed closed\n')
  },
)

for (const address of ['127.0.0.1', '::1']) {
  void test(`a member does not share localhost with a program on ${address}`, { skip }, async (t) => {
    const host = await makeHost(t)
    const other = `net.createServer().listen(2379, '${address}', () => console.log('ready'))`
    await host.start('node', '-e', other).log.waitFor(/ready/, WAIT)
    const { code, stderr } = await host.run('etcd')
    assert.equal(code, 1)
    assert.match(stderr, /listen tcp localhost:2379: bind: address already in use/)
  })
}

void test('localhost can be listed beside one of its addresses', { skip }, async (t) => {
  const host = await makeHost(t)
  await startMember(
    host,
    '--listen-client-urls=http://localhost:2379,http://127.0.0.1:2379',
    '--advertise-client-urls=http://localhost:2379',
    '--listen-peer-urls=http://localhost:2380,http://[::1]:2380',
    '--listen-metrics-urls=http://localhost:2381,http://0.0.0.0:2381',
  )
  await assertServes(host, BOTH, '2379/health', '2380/version', '2381/metrics')
})

void test('link-local and IPv4-mapped addresses of localhost do not stop a member', { skip }, async (t) => {
  const host = await makeHost(t, `${V4}${V6}fe80::1 localhost\n::ffff:127.0.0.1 localhost\n`)
  await startMember(host)
  await assertServes(host, BOTH, '2379/health')
})

void test('proxies listen on every address of a name, and find a member on any', { skip }, async (t) => {
  const host = await makeHost(t)
  await startMember(
    host,
    '--listen-client-urls=http://127.0.0.1:2379',
    '--advertise-client-urls=http://localhost:2379',
  )
  for (const [command, port, ready] of [
    ['gateway', 23790, /ready to proxy/],
    ['grpc-proxy', 23791, /started gRPC proxy/],
  ] as const) {
    const flags = ['--endpoints=localhost:2379', `--listen-addr=localhost:${port}`]
    await host.start('etcd', command, 'start', ...flags).log.waitFor(ready, WAIT)
    await assertServes(host, BOTH, `${port}/health`)
  }
})

void test('when no address of a name can be reached, the error says why', { skip }, async (t) => {
  const host = await makeHost(t)
  const refused = /dial tcp \S+:2379: connect: connection refused/
  assert.match((await host.run('etcdctl', '--endpoints=localhost:2379', 'get', 'key')).stderr, refused)
  const v2 = await host.run('ETCDCTL_API=2', 'etcdctl', '--endpoints=http://localhost:2379', 'ls')
  assert.match(v2.stderr, refused)
  const cluster = '--initial-cluster=default=http://localhost:2380,other=http://localhost:22380'
  const joiner = await host.run('etcd', cluster, '--initial-cluster-state=existing')
  assert.match(joiner.stderr, /ECONNREFUSED \S+:22380/)
})
