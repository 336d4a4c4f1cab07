// etcdctl reaches a member whose name only the proxy knows.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, connect } from 'node:net'
import { pipeline } from 'node:stream'
import { test } from 'node:test'
import { ServerProcess, freeAfter, makeTempDir, ourCtlCommand, reservePort } from '@etcd-ts/testkit'
import { localhost } from '../common/certificates.ts'
import { runTool, runWell } from './run-tool.ts'

void test('etcdctl tunnels through HTTPS_PROXY', async (t) => {
  const [plain, secure] = [await reservePort(t), await reservePort(t)]
  await ServerProcess.start(t, {
    flags: [
      `--listen-client-urls=http://127.0.0.1:${plain},https://127.0.0.1:${secure}`,
      `--cert-file=${localhost.certFile}`,
      `--key-file=${localhost.keyFile}`,
    ],
  })
  const proxy = createServer().on('connect', ({ url, headers }, socket) => {
    socket.on('error', () => undefined)
    if (headers['proxy-authorization'] !== `Basic ${btoa('me:p@ss')}`)
      return void socket.end('HTTP/1.1 407 No\r\n\r\n')
    socket.write('HTTP/1.1 200 OK\r\n\r\n')
    pipeline(
      socket,
      connect(url === 'member.invalid:1' ? plain : secure, '127.0.0.1'),
      socket,
      () => undefined,
    )
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  freeAfter(t, () => void proxy.close())
  const { port } = proxy.address() as AddressInfo
  const ctl = (endpoint: string, password = 'p%40ss'): string[] => [
    'env',
    'NO_PROXY=other',
    `HTTPS_PROXY=http://me:${password}@127.0.0.1:${port}`,
    ...ourCtlCommand(),
    `--endpoints=${endpoint}`,
  ]

  const value = 'v'.repeat(100_000)
  const overTls = ctl('https://member.invalid:2')
  await runWell(ctl('member.invalid:1'), 'put', 'k', value)
  assert.equal(await runWell(overTls, '--insecure-skip-tls-verify', 'get', 'k'), `k\n${value}\n`)
  await runWell(ctl('member.invalid:1'), 'snapshot', 'save', `${makeTempDir(t)}/db`)

  const [wrongHost, refused] = await Promise.all([
    runTool(overTls, `--cacert=${localhost.certFile}`, '--debug', '--command-timeout=2s', 'get', 'k'),
    runTool(ctl('member.invalid:1', 'secret'), '--debug', '--command-timeout=2s', 'get', 'k'),
  ])
  assert.match(wrongHost.stderr, /not member\.invalid/)
  assert.match(refused.stderr, /of HTTPS_PROXY: CONNECT member\.invalid:1: 407/)
  assert.doesNotMatch(refused.stderr, /secret/)
})
