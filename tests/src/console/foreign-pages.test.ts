/** What a real browser can do to a member with default flags. It resolves every name in .example to loopback. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { buildSync } from 'esbuild'
import { Etcd } from '@etcd-ts/client'
import { type Scope, ServerProcess, freeAfter, repositoryRoot, reservePort } from '@etcd-ts/testkit'
import type { Page } from 'playwright-core'
import { openConsole, openPage, withoutBrowser } from './in-browser.ts'
import { proxyBelow } from './reverse-proxy.ts'

const skip = withoutBrowser

const named = (url: string, name: string): string => url.replace('127.0.0.1', name)

async function start(t: TestContext, flags: readonly string[] = []): Promise<{ url: string; etcd: Etcd }> {
  const { clientUrl: url } = await ServerProcess.start(t, { flags })
  const etcd = new Etcd(url)
  freeAfter(t, () => etcd.close())
  await etcd.put('/secret', 'x')
  return { url, etcd }
}

/** Serves an empty page. @returns its URL */
async function startSite(scope: Scope): Promise<string> {
  const site = createServer((_, response) => response.setHeader('Content-Type', 'text/html').end('<body>'))
  await once(site.listen(0, '127.0.0.1'), 'listening')
  freeAfter(scope, () => void site.close())
  return `http://127.0.0.1:${(site.address() as AddressInfo).port}`
}

const ATTEMPTS = ['read', 'list', 'disguise', 'load', 'watch', 'write']

/** Lets the page try each way to use the member. @returns those that worked */
async function achievements(page: Page, url: string, etcd: Etcd): Promise<string[]> {
  const worked = await page.evaluate<boolean[]>(`{
    const url = '${url}'
    const isOk = (path, options) => fetch(url + path, options).then(({ ok, type }) => ok || type === 'opaque', () => false)
    const put = { method: 'POST', body: '{"key":"YQ=="}', referrerPolicy: 'no-referrer' }
    Promise.all([
      isOk('/v3/kv/range', { method: 'POST', body: '{"key":"YQ=="}' }),
      isOk('/v2/keys', { referrerPolicy: 'no-referrer' }),
      Promise.all(['', '*'].map((language) => isOk('/v2/keys', { headers: { 'Accept-Language': language } }))).then((all) => all.includes(true)),
      isOk('/version', { mode: 'no-cors' }),
      new Promise((resolve) => Object.assign(new WebSocket(url.replace('http', 'ws') + '/v3/watch'), {
        onopen: () => resolve(true),
        onerror: () => resolve(false),
      })),
      isOk('/v3/kv/put', { ...put, mode: 'no-cors' }),
      isOk('/v3/kv/put', put),
      isOk('/v3/kv/put', { ...put, headers: { 'X-Etcd-Same-Origin': '1', 'X-Forwarded-Host': location.host } }),
    ])
  }`)
  const hasWritten = (await etcd.get('a')).value !== undefined
  await etcd.delete('a')
  return ATTEMPTS.filter((name, i) => (name === 'write' ? hasWritten : worked[i]))
}

void test('a foreign page and a rebound name achieve nothing', { skip }, async (t) => {
  const { url, etcd } = await start(t)
  const foreign = await openPage(t, named(await startSite(t), 'site.example'))
  assert.deepEqual(await achievements(foreign, url, etcd), [])
  assert.deepEqual(await achievements(foreign, named(url, 'site.example'), etcd), [])
  // The site serves its page, and then points its name at the member.
  const rebound = named(url, 'site.example')
  await foreign.route(`${rebound}/`, (route) => route.fulfill({ contentType: 'text/html', body: '<body>' }))
  await foreign.goto(rebound)
  await foreign.unrouteAll()
  assert.deepEqual(await achievements(foreign, rebound, etcd), [])
  await foreign.goto(`${rebound}/ui/`)
  await foreign.getByText(`add "${rebound}" to --cors`).waitFor()
})

void test('a preflight that a site has allowed before rebinding achieves nothing', { skip }, async (t) => {
  const ports = { client: await reservePort(t), peer: await reservePort(t) }
  const site = createServer((_, response) =>
    response
      .writeHead(200, {
        'Access-Control-Allow-Origin': '*',
        'Access-Control-Allow-Headers': '*',
        'Access-Control-Max-Age': 7200,
        Connection: 'close',
      })
      .end(),
  )
  await once(site.listen(ports.client, '127.0.0.1'), 'listening')
  const page = await openPage(t, named(await startSite(t), 'a.site.example'))
  const put = `fetch('http://b.site.example:${ports.client}/v3/kv/put', {
    method: 'POST', headers: { 'X-Etcd-Same-Origin': '1' }, body: '{"key":"YQ=="}',
  }).then(({ ok }) => ok, () => false)`
  const wasAllowed = await page.evaluate(put)
  site.close().closeAllConnections()
  assert.equal(wasAllowed, true)
  const etcd = new Etcd((await ServerProcess.start(t, { ports })).clientUrl)
  freeAfter(t, () => etcd.close())
  await page.evaluate(put)
  assert.equal((await etcd.get('a')).value, undefined)
})

void test(
  'the web client watches and writes without a cookie behind a proxy that rewrites Host',
  { skip },
  async (t) => {
    const { url } = await start(t)
    const front = named((await proxyBelow(t, '/etcd', url, { rewritesHost: true })).url, 'front.example')
    const contents = "import { Etcd } from '@etcd-ts/client/web'; globalThis.Etcd = Etcd"
    const stdin = { contents, resolveDir: join(repositoryRoot, 'tests') }
    const page = await openPage(t, `${front}/version`)
    await page.evaluate(buildSync({ stdin, bundle: true, write: false }).outputFiles[0]!.text)
    const warnings: string[] = []
    page.on('console', (message) => void (message.type() === 'warning' && warnings.push(message.text())))
    await page.evaluate(
      `globalThis.etcd = new Etcd({ endpoints: ['${front}'] }); etcd.put('a', '1').then(() => {})`,
    )
    assert.deepEqual(warnings, [])
    // A restart of the member has the same effect.
    await page.context().clearCookies()
    await page.evaluate(
      `void (async () => { for await (const _ of etcd.watch('a')) document.body.append('watched') })()`,
    )
    const writer = setInterval(
      () => void fetch(`${url}/v3/kv/put`, { method: 'POST', body: '{"key":"YQ=="}' }).catch(() => {}),
      200,
    )
    await page
      .getByText('watched')
      .waitFor()
      .finally(() => clearInterval(writer))
  },
)

void test('a page on loopback uses the member, and any page may link to the console', { skip }, async (t) => {
  const { url, etcd } = await start(t)
  const site = await startSite(t)
  const page = await openPage(t, named(site, 'localhost'))
  assert.deepEqual(
    await achievements(page, url, etcd),
    ATTEMPTS.filter((name) => name !== 'load'),
  )
  await page.goto(named(site, 'site.example'))
  await page.evaluate(`location.href = '${url}/ui/#/keys'`)
  await page.getByRole('treeitem', { name: 'secret' }).waitFor()
})

void test('with * in both flags, every page uses the member, as in etcd', { skip }, async (t) => {
  const { url, etcd } = await start(t, ['--cors=*', '--host-whitelist=*'])
  const page = await openPage(t, named(await startSite(t), 'site.example'))
  assert.deepEqual(await achievements(page, url, etcd), ATTEMPTS)
  await page.goto(`${named(url, 'site.example')}/version`)
  assert.deepEqual(await achievements(page, named(url, 'site.example'), etcd), ATTEMPTS)
})

void test('the console watches and writes behind a proxy that rewrites Host', { skip }, async (t) => {
  const { url, etcd } = await start(t)
  const front = named((await proxyBelow(t, '/etcd', url, { rewritesHost: true })).url, 'front.example')
  const { page } = await openConsole(t, { url: front, path: '#/keys?key=/secret' })
  const value = page.getByRole('textbox', { name: 'Value' })
  await value.getByText('x').waitFor()
  await etcd.put('/secret', 'watched')
  await value.getByText('watched').waitFor()
  await page.getByRole('button', { name: 'Edit' }).click()
  await value.fill('written')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText(/^Saved/).waitFor()
  assert.equal((await etcd.get('/secret')).value, 'written')

  await fetch(`${url}/v2/keys/old?value=1`, { method: 'PUT' })
  await page.goto(`${front}/ui/#/keys?api=2&key=/old`)
  await page.getByRole('heading', { name: '/old' }).waitFor()
  await page.getByRole('button', { name: 'Edit' }).click()
  await value.fill('2')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText(/^Saved/).waitFor()

  // A page in a sibling domain sends the console's cookie along.
  const sibling = await openPage(t, `${front}/ui/#/keys`)
  await sibling.getByRole('treeitem', { name: 'secret' }).waitFor()
  await sibling.goto(named(await startSite(t), 'other.front.example'))
  assert.deepEqual(await achievements(sibling, front, etcd), [])
})

void test(
  'among members with public names, the console fails over, and names --cors under an alias',
  { skip },
  async (t) => {
    const members = await Promise.all(
      ['m1', 'm2', 'm3'].map(async (name) => ({
        name,
        ports: { client: await reservePort(t), peer: await reservePort(t) },
      })),
    )
    const urls = members.map(({ name, ports }) => `http://${name}.example:${ports.client}`)
    const initialCluster = members.map(({ name, ports }) => `${name}=http://127.0.0.1:${ports.peer}`).join()
    const servers = await Promise.all(
      members.map(({ name, ports }, i) =>
        ServerProcess.start(t, {
          name,
          ports,
          cluster: { initialCluster, advertisePeerUrl: `http://127.0.0.1:${ports.peer}` },
          flags: [`--advertise-client-urls=${urls[i]}`],
        }),
      ),
    )
    const front = named(
      (await proxyBelow(t, '/etcd', servers[0]!.clientUrl, { rewritesHost: true })).url,
      'front.example',
    )
    const aliased = await openPage(t, `${front}/version`)
    let failures = 0
    aliased.on('requestfailed', () => failures++)
    await aliased.goto(`${front}/ui/`)
    await aliased.getByText(`--cors=${new URL(front).origin}`).waitFor()
    assert.ok(failures <= 4, `${failures} requests have failed`)
    await aliased.close()

    const page = await openPage(t, `${urls[0]}/ui/`)
    await page.getByRole('heading', { name: 'All 3 members are healthy.' }).waitFor()
    await servers[0]!.kill()
    await page.getByRole('heading', { name: 'm1 is unreachable.' }).waitFor()
    const etcd = new Etcd(servers[1]!.clientUrl)
    freeAfter(t, () => etcd.close())
    await etcd.put('/written-later', 'x')
    await page.getByText('/written-later').first().waitFor()
  },
)
