/** What the console tells about keys: sizes by folder, Kubernetes objects, protobuf, lease holders and heartbeats. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { bytesOf, decodeBase64, mvccpb } from '@etcd-ts/api'
import { Etcd, prefix } from '@etcd-ts/client'
import {
  count,
  freeAfter,
  ManualScope,
  isScaled,
  repositoryRoot,
  ServerProcess,
  tier,
} from '@etcd-ts/testkit'
import type { Page } from 'playwright-core'
import { assertReadable } from './accessibility.ts'
import { openConsole, withoutBrowser } from './in-browser.ts'

const skip = withoutBrowser
const children = count({ ci: 5000, local: 5000, long: 100_000 })
const KEYS_PER_TXN = 1000
const MARKUP = '<img src=x onerror=alert(1)>'
const POD = '/registry/pods/default/web-7d4b9c-x2k8p'

const scope = new ManualScope()
let url: string
let etcd: Etcd
before(async () => {
  if (skip) return
  const flags = [`--max-txn-ops=${KEYS_PER_TXN}`, '--bcrypt-cost=4']
  url = (await ServerProcess.start(scope, { flags })).clientUrl
  etcd = new Etcd({ endpoints: [url], timeoutMs: 60_000 })
  freeAfter(scope, () => etcd.close())
  const file = readFileSync(join(repositoryRoot, 'packages/console/testdata/kubernetes.json'), 'utf8')
  for (const [key, value] of Object.entries(
    (JSON.parse(file) as { values: Record<string, string> }).values,
  )) {
    const lease = key.includes('/masterleases/') ? await etcd.lease(600) : undefined
    await etcd.put(key, decodeBase64(value), { ...(lease && { lease }) })
  }
  await etcd.put('/app/large', 'x'.repeat(50_000))
  for (let i = 0; i < 4; i++) await etcd.put('/app/logs/today', 'x'.repeat(20_000))
  for (const name of ['ada', 'bob', 'eve']) await etcd.put(`/app/users/${name}`, 'x')
  await etcd.put(`/app/${MARKUP}${'w'.repeat(80)}`, 'x')
  await etcd.lock('/jobs/nightly', { ttl: 600 })
  await etcd.put('/services/web', MARKUP, { lease: await etcd.lease(600) })
})
after(() => scope.end())

function show(page: Page, path: string): Promise<unknown> {
  return page.goto(`${url}/ui/#/${path}`)
}

/** The start of the name in each row of the table of sizes. */
async function namesIn(page: Page): Promise<string[]> {
  return (await page.getByRole('rowheader').allInnerTexts()).map((name) => name.slice(0, 6))
}

for (const { kind, client, ...look } of [
  { language: 'en', dark: false, width: 1600, kind: 'Kind', client: 'Client' },
  { language: 'zh-CN', dark: true, width: 360, kind: '类型', client: '客户端' },
  { language: 'en', dark: true, width: 360, kind: 'Kind', client: 'Client' },
  { language: 'zh-CN', dark: false, width: 1600, kind: '类型', client: '客户端' },
]) {
  const name = `${look.language}, ${look.dark ? 'dark' : 'light'}, ${look.width} px`
  test(`sizes, objects and holders are readable: ${name}`, { skip }, async (t) => {
    const { page } = await openConsole(t, { url, path: '#/keys?folder=/app/', ...look })
    const assertFits = async (): Promise<void> => {
      await assertReadable(page)
      // The pane of a key scrolls by itself.
      assert(await page.evaluate('(it => it.scrollWidth <= it.clientWidth)(document.querySelector("main"))'))
    }
    await page.getByRole('rowheader', { name: MARKUP }).waitFor()
    await assertFits()
    await show(page, `keys?key=${POD}`)
    await page.getByRole('term').getByText(kind).waitFor()
    await page.getByRole('listitem').getByText('tier=frontend').waitFor()
    await page.locator('.cm-line').getByText('typeMeta').waitFor()
    await assertFits()
    await show(page, 'leases')
    await page.getByRole('region', { name: '/jobs/nightly' }).getByText(`${client} 127.0.0.1`).waitFor()
    for (const text of ['cp-1_5f0c2a1e', '192.0.2.10', MARKUP])
      await page.getByText(text, { exact: true }).waitFor()
    await assertFits()
  })
}

test('values are decoded, and heartbeats are set apart', { skip }, async (t) => {
  const message = (version: number): Uint8Array => mvccpb.KeyValue.encode({ key: bytesOf(MARKUP), version })
  await etcd.put('/message', message(1))
  const { revision } = await etcd.put('/message', message(2))
  const { page } = await openConsole(t, { url, path: '#/keys?key=/message' })
  const value = page.getByRole('textbox', { name: 'Value' })
  await value.getByText(`1: "${MARKUP}"`).waitFor()
  await page.getByLabel('Format').selectOption('Hex')
  await value.getByText('0a 1c 3c 69').waitFor()
  await show(page, `keys?key=/message&revision=${revision}`)
  await page.locator('.cm-deletedChunk').getByText('4: 1').waitFor()
  await page.getByRole('button', { name: 'Hex' }).click()
  await value.getByText('0a 1c 3c 69').first().waitFor()
  await show(page, 'keys?key=/registry/example.com/widgets/default/blue')
  await page.getByRole('definition').getByText('Widget').waitFor()
  await show(page, 'keys?key=/registry/secrets/default/token')
  await page.getByText('encrypted this value at rest (aescbc, “key1”)').waitFor()

  await show(page, 'keys?folder=')
  await etcd.put('/config/color', 'blue')
  const beats = Array.from({ length: 300 }, (_, i) => ({ put: `/nodes/${i}`, value: '' }))
  await etcd.txn({ do: beats })
  await etcd.put('/config/color', 'red')
  for (let i = 0; i < 3; i++) await etcd.txn({ do: beats })
  const changes = page.getByRole('region', { name: 'Recent changes' })
  await changes
    .getByRole('list', { name: 'Updated repeatedly' })
    .getByRole('link', { name: '300 keys /nodes/' })
    .waitFor()
  await changes.getByRole('link', { name: 'updated /config/color' }).waitFor()
  await changes.getByLabel('Key contains').fill('/nodes/299')
  await changes.getByRole('link', { name: 'updated /nodes/299 3 times' }).waitFor()
})

test(
  `the table of sizes sorts, stays current, and copes with ${children} children`,
  { skip, ...tier('long', isScaled) },
  async (t) => {
    const { page } = await openConsole(t, { url, path: '#/keys?folder=/app/' })
    await page.getByRole('row', { name: /^logs\/ 1 20\.\d kB 60\.\d kB 80\.\d kB$/ }).waitFor()
    assert.deepEqual(await namesIn(page), ['logs/', 'large', 'users/', '<img s'])
    for (const [column, names] of [
      ['Live', ['large', 'logs/', 'users/', '<img s']],
      ['Keys', ['users/', '<img s', 'large', 'logs/']],
      ['Name', ['<img s', 'large', 'logs/', 'users/']],
      ['Name', ['users/', 'logs/', 'large', '<img s']],
    ] as const) {
      await page.getByRole('columnheader').getByRole('button', { name: column }).click()
      assert.deepEqual(await namesIn(page), names, column)
    }
    await etcd.delete('/app/large')
    await page.getByRole('row', { name: /^large deleted 0 – 50\.\d kB/ }).waitFor()

    await page.getByRole('rowheader').getByRole('link', { name: 'users/' }).click()
    await page.getByRole('rowheader', { name: 'ada' }).waitFor()
    let reads = 0
    page.on('request', (request) => void (request.url().endsWith('/diagnostics/usage') && reads++))
    const startMs = performance.now()
    for (let from = 0; from < children; from += KEYS_PER_TXN) {
      const puts = Array.from({ length: KEYS_PER_TXN }, (_, i) => ({
        put: `/app/users/${from + i}`,
        value: '',
      }))
      await etcd.txn({ do: puts })
    }
    await page.getByText(`the 1,000 largest of ${(children + 3).toLocaleString('en')} entries`).waitFor()
    // A slow machine can only make the reads rarer.
    assert(reads <= 2 + (performance.now() - startMs) / 2000, `${reads} reads`)
    await page.getByRole('button', { name: 'Next' }).click()
    await page.getByText('21–40 of 1,000').waitFor()
  },
)

// Last, because it enables authentication.
test('a restricted user sees the sizes of the permitted keys, and no clients', { skip }, async (t) => {
  await etcd.users.add('root', 'secret')
  await etcd.users.grant('root', 'root')
  await etcd.roles.add('logs')
  for (const start of ['/app/logs/', '/registry/leases/'])
    await etcd.roles.grant('logs', { keys: prefix(start), access: 'read' })
  await etcd.users.add('ada', 'secret')
  await etcd.users.grant('ada', 'logs')
  await etcd.setAuthentication(true)
  const { page, expect } = await openConsole(t, { url, path: '#/keys?folder=/app/' })
  expect(/status of 40[013]/)
  await page.getByLabel('Username').fill('ada')
  await page.getByLabel('Password').fill('secret')
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByText('Only the keys that you may read are counted.').waitFor()
  assert.deepEqual(await namesIn(page), ['logs/'])
  assert.equal(await page.locator('.failure, .notice').count(), 0)
  await show(page, 'leases')
  await page.getByText('cp-1_5f0c2a1e').waitFor()
  assert.equal(await page.getByText('127.0.0.1').count(), 0)
})
