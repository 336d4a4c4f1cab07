// Addresses, socket files and protocols as deployments use them.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { promisify } from 'node:util'
import { Etcd } from '@etcd-ts/client'
import {
  ServerProcess,
  eventually,
  findProgram,
  freeAfter,
  makeTempDir,
  ourServer,
  ourPrograms,
  reservePort,
  skipWithout,
} from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'
import { startProxy } from '../common/proxies.ts'
import { PrivateHost, missingForPrivateHost } from './private-host.ts'
import type { HostProgram } from './three-hosts.ts'

const missing = missingForPrivateHost()
const withoutCurl = skipWithout(findProgram('curl'), 'curl')
const skip = skipWithout(missing === undefined, missing ?? '') ?? withoutCurl
const WAIT = { timeoutMs: 120_000 }
const PATIENT = ['--dial-timeout=60s', '--command-timeout=60s']
const TLS = [`--cert-file=${localhost.certFile}`, `--key-file=${localhost.keyFile}`]

function makeHost(t: TestContext, directory = makeTempDir(t, 'listeners')): Promise<PrivateHost> {
  return PrivateHost.make(t, { hosts: '127.0.0.1 localhost\n', ipv6: true, programs: ourPrograms, directory })
}

async function start(host: PrivateHost, ...words: readonly string[]): Promise<HostProgram> {
  const program = host.start('etcd', ...words)
  await program.log.waitFor(/ready to (serve|proxy) client requests|started gRPC proxy/, WAIT)
  return program
}

async function output(host: PrivateHost, ...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await host.run(...words)
  assert.equal(code, 0, `${words.join(' ')}: ${stderr}`)
  return stdout
}

function wildcardFlags(client: string, peer: string, metrics: string): string[] {
  return [
    `--listen-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--listen-metrics-urls=${metrics}`,
    '--advertise-client-urls=http://127.0.0.1:2379',
    '--initial-advertise-peer-urls=http://127.0.0.1:2380',
    '--initial-cluster=default=http://127.0.0.1:2380',
  ]
}

async function assertServes(host: PrivateHost, names: readonly string[], ...places: readonly string[]) {
  const urls = names.flatMap((name) => places.map((place) => `http://${name}:${place}`))
  await output(host, 'curl', '-gfsS', '--fail-early', ...urls)
}

void test('every wildcard address serves IPv4 and IPv6, even with bindv6only', { skip }, async (t) => {
  const directory = makeTempDir(t, 'listeners')
  const host = await makeHost(t, directory)
  await output(host, 'sh', '-c', 'echo 1 > /proc/sys/net/ipv6/bindv6only && ip addr add fe80::1/64 dev lo')
  const both = 'http://0.0.0.0:2381,http://[::]:2381,http://0.0.0.0:2382,http://[::1]:2382'
  const clients = 'http://0.0.0.0:2379,http://[::]:4001,https://[::]:4002'
  const flags = [...wildcardFlags(clients, 'http://0.0.0.0:2380', both), ...TLS]
  const [member] = await Promise.all([
    start(host, ...flags, '--audit-file=audit.log', '--enable-v2'),
    start(host, 'gateway', 'start', '--listen-addr=0.0.0.0:23790', '--endpoints=http://[fe80::1%25lo]:2379'),
    start(
      host,
      'grpc-proxy',
      'start',
      '--listen-addr=0.0.0.0:23791',
      '--metrics-addr=http://:23792',
      '--dial-keepalive-time=30s',
      '--permit-without-stream',
    ),
  ])
  const ports = [2379, 2380, 2381, 2382, 4001, 23790, 23791, 23792]
  const places = ports.map((port) => `${port}/${port === 2380 ? 'version' : 'health'}`)
  await assertServes(host, ['127.0.0.1', '[::1]'], ...places)

  await t.test('IPv4 clients keep their addresses in the audit file and the log', async () => {
    await output(host, 'etcdctl', ...PATIENT, '--endpoints=127.0.0.1:4001', 'role', 'add', 'reader')
    const audited = await eventually('the audit line', WAIT.timeoutMs, async () =>
      (await readFile(join(directory, 'audit.log'), 'utf8'))
        .split('\n')
        .find((line) => line.includes('reader')),
    )
    assert.match(audited, /"127\.0\.0\.1"/)
    await host.run('curl', 'http://127.0.0.1:4002')
    assert.match(await member.log.waitFor(/rejected connection/, WAIT), /"127\.0\.0\.1:\d+"/)
  })

  await t.test('a new member reaches a link-local peer URL by its zone', async () => {
    const cluster = 'default=http://[fe80::1%25lo]:2380,new=http://localhost:22380'
    const { stderr } = await host.run(
      'etcd',
      '--name=new',
      `--initial-cluster=${cluster}`,
      '--initial-cluster-state=existing',
      '--listen-peer-urls=http://localhost:22380',
      '--initial-advertise-peer-urls=http://localhost:22380',
      '--listen-client-urls=http://localhost:0',
      '--advertise-client-urls=http://localhost:0',
    )
    // It has fetched the list of members, which does not have it.
    assert.match(stderr, /member count is unequal/)
  })

  await t.test('etcdctl reaches a link-local address by its zone', async () => {
    const endpoints = '--endpoints=http://[fe80::1%25lo]:2379'
    await output(host, 'etcdctl', ...PATIENT, endpoints, 'get', 'key')
    await output(host, 'ETCDCTL_API=2', 'etcdctl', '--no-sync', '--timeout=60s', endpoints, 'ls')
  })
})

void test('wildcard addresses work where IPv6 is turned off', { skip }, async (t) => {
  const host = await makeHost(t)
  await output(host, 'sh', '-c', 'echo 1 > /proc/sys/net/ipv6/conf/all/disable_ipv6')
  await start(host, ...wildcardFlags('http://0.0.0.0:2379', 'http://[::]:2380', 'http://[::]:2381'))
  await assertServes(host, ['127.0.0.1'], '2379/version', '2380/version', '2381/metrics')
})

void test(
  'a socket file is replaced after kill -9, but not while in use, and no other file is',
  { skip },
  async (t) => {
    const directory = makeTempDir(t, 'listeners')
    const host = await makeHost(t, directory)
    const flags = (file: string): string[] => [
      `--listen-client-urls=unix://${file}`,
      `--advertise-client-urls=unix://${file}`,
    ]
    await (await start(host, ...flags('client:0'))).kill()
    await start(host, ...flags('client:0'))

    writeFileSync(join(directory, 'notes:0'), 'kept')
    for (const [file, error] of [
      ['client:0', /listen unix client:0: bind: address already in use/],
      ['notes:0', /listen unix notes:0: bind: the path exists and is not a socket/],
    ] as const) {
      const other = ['--data-dir=other', '--listen-peer-urls=http://127.0.0.1:0', ...flags(file)]
      assert.match((await host.run('etcd', ...other)).stderr, error)
    }
    assert.equal(readFileSync(join(directory, 'notes:0'), 'utf8'), 'kept')
    await output(host, 'curl', '-fsS', '--unix-socket', 'client:0', 'http://localhost/version')
  },
)

/** The HTTP version and the status of the response, when curl offers `protocol` in the TLS handshake. */
async function spoken(url: string, protocol: '--http1.1' | '--http2'): Promise<string> {
  const words = ['-ksS', '-o/dev/null', '-w%{http_version} %{http_code}', protocol, url]
  return (await promisify(execFile)('curl', words)).stdout
}

void test('every TLS port speaks the protocol that it has negotiated', { skip: withoutCurl }, async (t) => {
  const url = async (): Promise<string> => `https://127.0.0.1:${await reservePort(t)}`
  const [grpc, http, metrics, proxyMetrics] = [await url(), await url(), await url(), await url()]
  const plain = `http://127.0.0.1:${await reservePort(t)}`
  const flags = [`--listen-client-urls=${plain},${grpc}`, `--listen-client-http-urls=${http}`]
  const member = await ServerProcess.create(t, {
    flags: [...flags, `--listen-metrics-urls=${metrics}`, ...TLS],
  })
  const [proxy] = await Promise.all([
    startProxy(t, ourServer(), [
      'grpc-proxy',
      'start',
      `--endpoints=${plain}`,
      `--metrics-addr=${proxyMetrics}`,
      ...TLS,
    ]),
    member.start(),
  ])
  for (const [page, status] of [
    [`${proxyMetrics}/proxy/metrics`, 200],
    [`https://${proxy.address}/proxy/metrics`, 200],
    [`${http}/version`, 200],
    [`${metrics}/metrics`, 200],
    [`${grpc}/version`, 415],
  ] as const) {
    assert.equal(await spoken(page, '--http2'), `2 ${status}`, page)
    assert.equal(await spoken(page, '--http1.1'), `1.1 ${status}`, page)
  }
})

void test('a gateway that runs out of file descriptors keeps its endpoints', { skip }, async (t) => {
  const host = await makeHost(t)
  // The endpoint is this program. Each connection takes two of the gateway's descriptors, so one of the two limits leaves none for it.
  const program = `
    const net = require('node:net')
    const open = () => net.connect(process.argv[1], '127.0.0.1').on('error', () => {}).once('data', open).on('close', () => process.exit())
    net.createServer((socket) => socket.on('error', () => {}).write('x')).listen(2379, '127.0.0.1', open)`
  const events: string[] = []
  for (const limit of [64, 65]) {
    const command = `ulimit -n ${limit} && exec etcd gateway start --endpoints=localhost:2379 --listen-addr=127.0.0.1:230${limit}`
    const gateway = host.start('sh', '-c', command)
    await gateway.log.waitFor(/ready to proxy client requests/, WAIT)
    await output(host, 'node', '-e', program, `230${limit}`)
    await gateway.kill()
    events.push(...(gateway.log.lines.join().match(/rejected connection|deactivated endpoint/g) ?? []))
  }
  assert.deepEqual(events, ['rejected connection'])
})

void test(
  'clients cannot take the last file descriptors',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const ours = ourServer()
    const program = { ...ours, command: ['sh', '-c', 'ulimit -n 200 && exec "$@"', 'sh', ...ours.command] }
    const member = await ServerProcess.start(t, { program, flags: ['--snapshot-count=5'] })
    const etcd = new Etcd(member.endpoint)
    freeAfter(t, () => etcd.close())
    await etcd.put('key', 'before')
    const sockets = Array.from({ length: 250 }, () => connect(member.clientPort, '127.0.0.1'))
    const closeAll = (): void => sockets.forEach((socket) => socket.destroy())
    freeAfter(t, closeAll)
    await Promise.race(sockets.map((socket) => once(socket.resume(), 'close').catch(() => undefined)))

    const from = member.log.lines.length
    for (let i = 0; i < 10; i++) await etcd.put('key', 'during')
    await member.log.waitFor(/saved snapshot/, { from, ...WAIT })
    await member.log.waitFor(/too many client connections.*200 open files/, WAIT)
    closeAll()
    await eventually('a new connection', WAIT.timeoutMs, () =>
      fetch(`${member.clientUrl}/version`).catch(() => undefined),
    )
  },
)
