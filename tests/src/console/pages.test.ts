/** How a member serves the web console. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { rmSync } from 'node:fs'
import { request } from 'node:http'
import { after, before, test } from 'node:test'
import { brotliDecompressSync, gunzipSync } from 'node:zlib'
import { Etcd } from '@etcd-ts/client'
import {
  ClusterProcess,
  eventually,
  findProgram,
  freeAfter,
  ManualScope,
  ServerProcess,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import { openConsole, withoutBrowser, withoutPages } from './in-browser.ts'
import { proxyBelow } from './reverse-proxy.ts'

const scope = new ManualScope()
let server: ServerProcess
before(async () => {
  server = await ServerProcess.start(scope)
})
after(() => scope.end())

/** The file name of the page's script. */
async function scriptName(): Promise<string> {
  const page = await (await fetch(`${server.clientUrl}/ui/`)).text()
  const [, script] = /<script[^>]* src="([^"/]+)"/.exec(page) ?? []
  assert(script !== undefined, page)
  return script
}

/** The body as sent on the wire. `fetch` would decompress it. */
async function bodyOf(
  url: string,
  encoding: string,
): Promise<{ readonly encoding: string | undefined; readonly bytes: Buffer }> {
  const call = request(url, { headers: { 'Accept-Encoding': encoding } })
  call.end()
  const [response] = await once(call, 'response')
  const chunks: Buffer[] = []
  for await (const chunk of response) chunks.push(chunk)
  return { encoding: response.headers['content-encoding'], bytes: Buffer.concat(chunks) }
}

test('hashed assets are cached, and the page is revalidated', { skip: withoutPages }, async () => {
  const page = await fetch(`${server.clientUrl}/ui/`)
  assert.equal(page.headers.get('cache-control'), 'no-cache')
  assert.equal(page.headers.get('x-frame-options'), 'DENY')
  assert.equal(page.headers.get('referrer-policy'), 'same-origin')
  const policy = page.headers.get('content-security-policy') ?? ''
  assert.match(policy, /script-src 'self';/)
  assert.match(
    policy,
    new RegExp(`connect-src 'self' ${server.clientUrl} ${server.clientUrl.replace('http', 'ws')};`),
  )
  const name = await scriptName()
  const script = await fetch(`${server.clientUrl}/ui/${name}`)
  assert.equal(script.headers.get('cache-control'), 'public, max-age=31536000, immutable')
  const whole = await bodyOf(`${server.clientUrl}/ui/${name}`, 'identity')
  const gzip = await bodyOf(`${server.clientUrl}/ui/${name}`, 'deflate, gzip')
  const brotli = await bodyOf(`${server.clientUrl}/ui/${name}`, 'gzip, deflate, br')
  assert.deepEqual([whole.encoding, gzip.encoding, brotli.encoding], [undefined, 'gzip', 'br'])
  assert(brotli.bytes.length < gzip.bytes.length && gzip.bytes.length < whole.bytes.length)
  assert.deepEqual(gunzipSync(gzip.bytes), whole.bytes)
  assert.deepEqual(brotliDecompressSync(brotli.bytes), whole.bytes)
})

test("only the console's files are served, and only for reading", { skip: withoutPages }, async () => {
  const { clientUrl } = server
  for (const path of [
    'none.js',
    '..%2fserver.js',
    '%2e%2e/server.js',
    'index.html%00',
    'index.html.gz',
    'a/index.html',
  ])
    assert.equal((await fetch(`${clientUrl}/ui/${path}`)).status, 404, path)
  for (const method of ['POST', 'PUT', 'DELETE'])
    assert.equal((await fetch(`${clientUrl}/ui/`, { method })).status, 405, method)
  const short = await fetch(`${clientUrl}/ui`, { redirect: 'manual' })
  assert.deepEqual([short.status, short.headers.get('location')], [301, 'ui/'])
  assert.equal((await fetch(`${clientUrl}/ui/`, { method: 'HEAD' })).status, 200)
})

test('a flag turns it off', async (t) => {
  for (const flag of ['--enable-console=false', '--enable-grpc-gateway=false']) {
    const server = await ServerProcess.start(t, { flags: [flag] })
    assert.equal((await fetch(`${server.clientUrl}/ui/`)).status, 404, flag)
    assert.equal(server.log.find(/web console/), undefined)
  }
})

const curl = findProgram('curl')

test(
  'the console is served over HTTP/2 and TLS',
  { skip: withoutPages || (skipWithout(curl, 'curl') ?? false) },
  async (t) => {
    const secure = await ServerProcess.create(t)
    const secureUrl = `https://127.0.0.1:${secure.clientPort}`
    secure.flags = ['--auto-tls', `--listen-client-urls=${secureUrl}`, `--advertise-client-urls=${secureUrl}`]
    await secure.start()
    const name = await scriptName()
    const wanted = await bodyOf(`${server.clientUrl}/ui/${name}`, 'identity')
    const get = (...args: string[]): Buffer => execFileSync(curl!, ['-sSfk', ...args], { maxBuffer: 2 ** 26 })
    for (const version of ['--http1.1', '--http2-prior-knowledge'])
      assert.deepEqual(get(version, `${server.clientUrl}/ui/${name}`), wanted.bytes, version)
    for (const version of ['--http1.1', '--http2'])
      assert.deepEqual(get(version, `${secureUrl}/ui/${name}`), wanted.bytes, version)
  },
)

test('it works in a browser, and behind a proxy below a path', { skip: withoutBrowser }, async (t) => {
  await openConsole(t, { url: server.clientUrl })
  const { url, targets } = await proxyBelow(t, '/clusters/one', server.clientUrl)
  await openConsole(t, { url })
  await eventually('the page to call the member', 120_000, async () => {
    return targets.some((target) => target.startsWith('/clusters/one/v3/')) || undefined
  })
})

test(
  'the page fails over when its member dies',
  { skip: withoutBrowser, timeout: 600_000, ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t)
    const [own, ...others] = cluster.members.map(({ server }) => server.clientUrl)
    const { page, expect } = await openConsole(t, { url: own!, others })
    expect(/Failed to load resource|WebSocket connection/)
    await page.getByRole('heading', { name: 'All 3 members are healthy.' }).waitFor()
    await cluster.members[0]!.server.kill()
    await page.getByRole('heading', { name: 'm1 is unreachable.' }).waitFor()
    const etcd = new Etcd(others)
    freeAfter(t, () => etcd.close())
    await etcd.put('/written-later', 'x')
    await page.getByText('/written-later').first().waitFor()
    const { server } = cluster.members[0]!
    // Another process holds its data directory.
    rmSync(server.dataDir, { recursive: true })
    await ServerProcess.start(t, { dataDir: server.dataDir })
    server.spawn()
    await page.getByText('m1 is running, but not ready.').waitFor()
  },
)
