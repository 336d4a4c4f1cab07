/** Search, import and export in the web console. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { gunzipSync, gzipSync } from 'node:zlib'
import { bytes, Etcd } from '@etcd-ts/client'
import { eventually, makeTempDir, type Scope, ServerProcess } from '@etcd-ts/testkit'
import type { Page } from 'playwright-core'
import { assertReadable } from './accessibility.ts'
import { type ConsoleOptions, openConsole, rewrite, withoutBrowser } from './in-browser.ts'

const skip = withoutBrowser

async function open(
  scope: Scope,
  keys: Readonly<Record<string, string | Uint8Array>>,
  options: ConsoleOptions = {},
): Promise<{ readonly etcd: Etcd; readonly page: Page }> {
  const { clientUrl: url } = await ServerProcess.start(scope)
  const etcd = new Etcd(url)
  scope.after(() => etcd.close())
  for (const [key, value] of Object.entries(keys)) await etcd.put(key, value)
  const { page } = await openConsole(scope, { url, path: '#/keys', ...options })
  return { etcd, page }
}

test('keys are found by name, value, size and lease', { skip }, async (t) => {
  const many = Object.fromEntries(Array.from({ length: 300 }, (_, i) => [`/many/${i}`, `value ${i}`]))
  const { page, etcd } = await open(t, { ...many, '/config/Color': 'blue', '/large': 'x'.repeat(5000) })
  await etcd.put('/leased', 'x', { lease: await etcd.lease(600) })
  const results = page.getByRole('tree')
  await results.getByRole('treeitem').first().waitFor()
  await page.keyboard.press('f')
  for (const [field, text, found] of [
    ['Key contains', 'color', '/config/Color'],
    ['Value contains', 'VALUE 299', '/many/299'],
    ['Minimum size (bytes)', '5000', '/large'],
    ['Lease', '*', '/leased'],
  ] as const) {
    await page.getByLabel(field, { exact: true }).fill(text)
    await page.getByRole('button', { name: 'Search', exact: true }).click()
    await page.getByText('1 match, 303 of 303 keys scanned.').waitFor()
    await results.getByRole('treeitem', { name: found }).click()
    await page.getByRole('heading', { name: found }).waitFor()
    await page.getByLabel(field, { exact: true }).fill('')
  }
  await assertReadable(page)
  // Without filters, all keys match and are loaded on demand.
  await page.getByRole('button', { name: 'Search', exact: true }).click()
  await results.getByRole('treeitem', { name: '/config/Color' }).waitFor()
  // Scrolling to the end loads the next page.
  await eventually('the last one', 90_000, async () => {
    await results.press('End')
    return (await results.getByRole('treeitem', { name: '/many/99', exact: true }).isVisible()) || undefined
  })
})

test('a folder is exported and imported again', { skip }, async (t) => {
  const folder = makeTempDir(t, 'files')
  const { page, etcd } = await open(
    t,
    { '/config/color': 'blue', '/config/size': '7', '/config/bytes': Uint8Array.of(0xff, 0), '/other': 'x' },
    { path: '#/keys?folder=/config/' },
  )
  const download = page.waitForEvent('download')
  await page.getByRole('button', { name: 'Export' }).click()
  const saved = await download
  assert.equal(saved.suggestedFilename(), 'config.json')
  const path = join(folder, 'config.json')
  await saved.saveAs(path)
  assert.deepEqual((JSON.parse(readFileSync(path, 'utf8')) as { readonly keys: unknown }).keys, [
    { key: '/config/bytes', value_base64: '/wA=' },
    { key: '/config/color', value: 'blue' },
    { key: '/config/size', value: '7' },
  ])
  await etcd.delete('/config/bytes')
  await etcd.put('/config/color', 'green')
  await page.getByLabel('Import…').last().setInputFiles(path)
  await page.getByText('New: 1. Changed: 0. Unchanged: 1.').waitFor()
  await page.getByText('1 of the new keys was deleted after the export.').waitFor()
  await assertReadable(page)
  await page.getByRole('button', { name: 'Import 1 key' }).waitFor()
  await page.getByRole('checkbox', { name: /modified after the export/ }).check()
  await page.getByRole('button', { name: 'Import 2 keys' }).click()
  await page.getByText('Imported 2 keys.').waitFor()
  assert.equal((await etcd.get('/config/color')).value, 'blue')
  assert.equal((await etcd.get('/config/bytes')).value, '\udcff\0')
})

test('an invalid import file is rejected and changes nothing', { skip }, async (t) => {
  const path = join(makeTempDir(t, 'files'), 'colors.json')
  writeFileSync(path, '{"colors":{"sky":"blue"}}')
  const { page, etcd } = await open(t, { '/a': 'x' }, { path: '#/keys?folder=', width: 360 })
  await page.getByLabel('Import…').last().setInputFiles(path)
  await page.getByText(/^The file cannot be imported: line 1: expected an export/).waitFor()
  await assertReadable(page)
  assert.equal(await etcd.count(), 1)
})

test('a gzip value is shown and edited decompressed', { skip }, async (t) => {
  const { page, etcd } = await open(
    t,
    { '/release': gzipSync('{"name":"web"}') },
    { path: '#/keys?key=/release' },
  )
  await page.getByRole('textbox', { name: 'Value' }).getByText('"web"').waitFor()
  await assertReadable(page)
  await page.getByRole('button', { name: 'Decompress' }).click()
  await page.getByRole('textbox', { name: 'Value' }).getByText('1f 8b').waitFor()
  await page.getByRole('button', { name: 'Edit' }).click()
  await rewrite(page.getByRole('textbox', { name: 'Value' }), '{"name":"api"}')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText(/^Saved/).waitFor()
  const { value } = await etcd.at('', bytes).get('/release')
  assert.equal(gunzipSync(value!).toString(), '{"name":"api"}')
})

test('a prefix without keys offers to find its text anywhere in a key', { skip }, async (t) => {
  const { page } = await open(t, { '/config/color': 'blue', '/config/size': '1' })
  await page.getByRole('searchbox').fill('color')
  await page.getByRole('button', { name: 'Find it anywhere in a key' }).click()
  await page.getByText('1 match, 2 of 2 keys scanned.').waitFor()
  await page.getByRole('treeitem', { name: '/config/color' }).waitFor()
  assert.equal(await page.getByRole('searchbox').inputValue(), '')
  assert.equal(await page.getByLabel('Key contains').inputValue(), 'color')
  await page.keyboard.press('ControlOrMeta+a')
  await page.keyboard.type('size')
  await page.keyboard.press('Enter')
  await page.getByRole('treeitem', { name: '/config/size' }).waitFor()
})
