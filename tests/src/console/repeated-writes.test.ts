/** Chromium repeats a `fetch` whose connection closes ahead of the response. The client must not let it repeat a write. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { type AddressInfo, type Socket, connect, createServer } from 'node:net'
import { type TestContext, test } from 'node:test'
import { ServerProcess, findEtcd, skipWithout } from '@etcd-ts/testkit'
import { script } from './browser-world.ts'
import { openConsole, withoutBrowser } from './in-browser.ts'

/** A page with the client as `etcd`, behind a proxy that closes the connection instead of passing on `link.loses`. */
async function openClient(t: TestContext, server: ServerProcess) {
  const link = { loses: undefined as RegExp | undefined, upgrades: 0, refusesUpgrades: false }
  const proxy = createServer((client: Socket) => {
    const member = connect(server.clientPort, '127.0.0.1')
    client.on('error', () => undefined).on('close', () => member.destroy())
    member.on('error', () => undefined).on('close', () => client.end())
    client.pipe(member)
    member.on('data', (chunk: Buffer) => {
      if (chunk.includes('HTTP/1.1 101')) {
        link.upgrades++
        if (link.refusesUpgrades) return void client.destroy()
      }
      if (link.loses?.test(chunk.toString()) !== true) return void client.write(chunk)
      link.loses = undefined
      client.destroy()
    })
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  t.after(() => void proxy.close())
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const { page, expect } = await openConsole(t, { url, path: '../version' })
  await page.evaluate(`${script}; globalThis.warnings = []
    globalThis.core = client.Client.create({ endpoints: ['${url}'] })
    globalThis.etcd = new client.Etcd({ endpoints: ['${url}'], timeoutMs: 60000, logger: { warn: (text) => warnings.push(text) } }); 0`)
  return { link, page, expect }
}

void test(
  'a write whose response is lost is applied once, and its outcome is unknown',
  { skip: withoutBrowser },
  async (t) => {
    const { link, page, expect } = await openClient(t, await ServerProcess.start(t))
    expect(/WebSocket connection/)
    const increment = `etcd.update('n', (value) => String(Number(value ?? 0) + 1))`
    await page.evaluate(increment)
    for (const [write, response, version] of [
      [increment, /"succeeded"/, 2],
      [`etcd.put('n', '2')`, /"header"/, 3],
    ] as const) {
      link.loses = response
      assert.equal(await page.evaluate(`${write}.catch(({ outcome }) => outcome)`), 'unknown')
      assert.deepEqual(await page.evaluate(`etcd.get('n').then(({ value, version }) => [value, version])`), [
        '2',
        version,
      ])
    }
    link.refusesUpgrades = true
    await assert.rejects(page.evaluate(`etcd.put('n', '3')`), /cannot/)
    assert.equal(await page.evaluate(`etcd.get('n').then(({ version }) => version)`), 3)
  },
)

void test('writes share a WebSocket, and each gets its own response', { skip: withoutBrowser }, async (t) => {
  const { link, page, expect } = await openClient(t, await ServerProcess.start(t))
  await page.evaluate(`document.cookie = 'token=of-the-application'`)
  const matches = `Promise.all(Array.from({ length: 100 }, async (_, i) =>
    (await etcd.put('k' + i, '')).revision === (await etcd.get('k' + i)).revision))`
  assert.deepEqual(await page.evaluate(matches), Array(100).fill(true))
  assert.equal(link.upgrades, 1)
  // More than the member reads at once, with responses that it sends in parts.
  const swaps = `Promise.all([...'abcdefgh'].map(async (key) => {
      await etcd.put(key, key.repeat(1e6))
      const { prevKv } = await core.kv.put({ key: new TextEncoder().encode(key), prevKv: true })
      return new TextDecoder().decode(prevKv.value) === key.repeat(1e6)
    }))`
  assert.deepEqual(await page.evaluate(swaps), Array(8).fill(true))
  expect(/WebSocket connection|Failed to load resource/)
  for (const [write, reason] of [
    [`etcd.put('a', '', { lease: 1n })`, 'leaseNotFound'],
    [`etcd.put('a', 'x'.repeat(1_800_000))`, 'requestTooLarge'],
  ])
    assert.equal(await page.evaluate(`${write}.catch(({ reason }) => reason)`), reason)
  assert.deepEqual(await page.evaluate('warnings'), [])
})

void test(
  'writes use fetch if the policy of the page forbids WebSockets',
  { skip: withoutBrowser },
  async (t) => {
    const { page, expect } = await openClient(t, await ServerProcess.start(t))
    expect(/Content Security Policy/)
    await page.evaluate(`document.head.append(Object.assign(document.createElement('meta'),
    { httpEquiv: 'Content-Security-Policy', content: 'connect-src ' + location.origin }))`)
    assert.equal(await page.evaluate(`etcd.put('a', '').then(() => warnings.length)`), 1)
  },
)

const real = findEtcd('3.7')

void test(
  'writes to etcd use fetch, with one warning',
  { skip: withoutBrowser || (skipWithout(real?.server, 'etcd 3.7') ?? false) },
  async (t) => {
    const { page, expect } = await openClient(t, await ServerProcess.start(t, { program: real!.server }))
    expect(/Failed to load resource/)
    for (const revision of [2, 3])
      assert.equal(await page.evaluate(`etcd.put('a', '').then(({ revision }) => revision)`), revision)
    assert.match(await page.evaluate(`warnings.join('\\n')`), /^.* may repeat a write .*$/)
  },
)
