/** Viewing and editing keys in the web console, including concurrent writes. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Etcd, prefix } from '@etcd-ts/client'
import { ServerProcess, type Scope } from '@etcd-ts/testkit'
import type { Page } from 'playwright-core'
import { assertReadable } from './accessibility.ts'
import { type ConsoleOptions, openConsole, withoutBrowser } from './in-browser.ts'

const skip = withoutBrowser

interface World {
  readonly etcd: Etcd
  readonly url: string
  readonly page: Page
}

/** Opens a console and a client on the same member. */
async function open(
  scope: Scope,
  keys: Readonly<Record<string, string | Uint8Array>>,
  options: ConsoleOptions = {},
): Promise<World> {
  const { clientUrl: url } = await ServerProcess.start(scope)
  const etcd = new Etcd(url)
  scope.after(() => etcd.close())
  for (const [key, value] of Object.entries(keys)) await etcd.put(key, value)
  const { page } = await openConsole(scope, { url, path: '#/keys', ...options })
  return { etcd, url, page }
}

test('the tree supports keyboard navigation and updates live', { skip }, async (t) => {
  const { page, etcd } = await open(t, { '/config/color': 'blue', '/config/size': '7', '/jobs/1': 'x' })
  const tree = page.getByRole('tree')
  await tree.getByRole('treeitem', { name: '/config/ 2' }).waitFor()
  await tree.press('ArrowDown')
  await tree.press('ArrowRight')
  await tree.getByRole('treeitem', { name: 'color' }).waitFor()
  await tree.press('ArrowDown')
  await page.getByRole('heading', { name: '/config/color' }).waitFor()
  await page.getByRole('textbox', { name: 'Value' }).getByText('blue').waitFor()
  await etcd.put('/config/age', '1')
  await tree.getByRole('treeitem', { name: 'age' }).waitFor()
  await tree.getByRole('treeitem', { name: '/config/ 3' }).waitFor()
  await etcd.deleteAll(prefix('/jobs/'))
  await tree.getByRole('treeitem', { name: '/jobs/' }).waitFor({ state: 'detached' })
  await assertReadable(page)
})

test('concurrent edits of one key are merged without loss', { skip }, async (t) => {
  const { page, etcd, url } = await open(t, { '/text': 'one\ntwo\nthree' }, { path: '#/keys?key=/text' })
  const { page: other } = await openConsole(t, { url, path: '#/keys?key=/text' })
  for (const [each, text] of [
    [page, 'ONE\ntwo\nthree'],
    [other, 'one\ntwo\nTHREE'],
  ] as const) {
    await each.getByRole('button', { name: 'Edit' }).click()
    await each.getByRole('textbox', { name: 'Value' }).fill(text)
  }
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText(/^Saved/).waitFor()
  await other.getByRole('button', { name: 'Resolve conflict' }).click()
  await other.getByRole('button', { name: 'Take theirs' }).first().click()
  await other.getByRole('button', { name: 'Save' }).click()
  await other.getByText(/^Saved/).waitFor()
  assert.equal((await etcd.get('/text')).value, 'ONE\ntwo\nTHREE')
})

test('the deletion of a key or a folder can be undone', { skip }, async (t) => {
  const { page, etcd } = await open(t, { '/a/1': 'x', '/a/2': 'y' }, { path: '#/keys?key=/a/1' })
  await page.getByRole('button', { name: 'Delete', exact: true }).click()
  await assertReadable(page)
  await page.getByRole('dialog').getByRole('button', { name: 'Delete', exact: true }).click()
  await page.getByText('Key not found.').waitFor()
  await page.getByRole('button', { name: 'Undo' }).click()
  await page.getByText('Value restored.').waitFor()
  await page.getByRole('link', { name: '/a/' }).click()
  await page.getByRole('button', { name: 'Delete all' }).click()
  await page
    .getByRole('dialog', { name: 'Delete 2 keys?' })
    .getByRole('button', { name: 'Delete all' })
    .click()
  await page.getByRole('button', { name: 'Undo' }).click()
  await page.getByText('Restored 2 keys.').waitFor()
  assert.deepEqual(await valuesOf(etcd), { '/a/1': 'x', '/a/2': 'y' })
})

test('the history shows and restores an old value', { skip }, async (t) => {
  const { page, etcd } = await open(t, { '/k': 'old' })
  await etcd.put('/k', 'new')
  await page.getByRole('treeitem', { name: '/k' }).click()
  await page.getByRole('link', { name: 'revision 2' }).click()
  await page.getByText('Showing the value at revision 2.').waitFor()
  await assertReadable(page)
  await page.getByRole('button', { name: 'Restore this version' }).click()
  await page.getByText('Value restored.').waitFor()
  assert.deepEqual(await valuesOf(etcd), { '/k': 'old' })
})

test('single-line JSON is diffed entry by entry', { skip }, async (t) => {
  const { page, etcd } = await open(t, { '/k': '{"port":80,"tls":true}' })
  const { revision } = await etcd.put('/k', '{"port":81,"tls":true}')
  await page.goto(`${page.url()}?key=/k&revision=${revision}`)
  await page.locator('.cm-deletedChunk').getByText('"port": 80,').waitFor()
  assert.equal(await page.locator('.cm-changedLine').count(), 1)
})

test('recent changes can be filtered and paused', { skip }, async (t) => {
  const { page, etcd } = await open(t, { '/jobs/1': 'x', '/config/color': 'blue' }, { path: '' })
  const changes = page.getByRole('region', { name: 'Recent changes' })
  await changes.getByRole('link', { name: 'created /jobs/1' }).waitFor()
  await changes.getByLabel('Key contains').fill('color')
  await changes.getByRole('link', { name: '/jobs/1' }).waitFor({ state: 'detached' })
  // More events than the page's global list keeps.
  await Promise.all(Array.from({ length: 300 }, (_, i) => etcd.put(`/jobs/${i}`, 'y')))
  await etcd.put('/config/color', 'red')
  await changes.getByRole('link', { name: 'updated /config/color' }).waitFor()
  await changes.getByRole('link', { name: 'created /config/color' }).waitFor()
  await changes.getByRole('button', { name: 'Pause updates' }).click()
  await etcd.delete('/config/color')
  await page.locator('.figures').getByText('300', { exact: true }).waitFor()
  assert.equal(await changes.getByRole('link', { name: 'deleted' }).count(), 0)
  await assertReadable(page)
  await changes.getByRole('button', { name: 'Resume updates' }).click()
  await changes.getByRole('link', { name: 'deleted /config/color' }).waitFor()
})

test('a deleted key is found by its name', { skip }, async (t) => {
  const { page, etcd } = await open(t, { '/gone': 'x' }, { path: '#/keys?key=/gone' })
  await page.getByRole('textbox', { name: 'Value' }).getByText('x').waitFor()
  await etcd.delete('/gone')
  await page.getByText('Key not found.').waitFor()
  await page.getByRole('button', { name: 'Find deleted versions' }).click()
  await page.getByRole('link', { name: 'revision 2' }).click()
  await page.getByRole('button', { name: 'Restore this version' }).click()
  await page.getByText('Value restored.').waitFor()
  assert.deepEqual(await valuesOf(etcd), { '/gone': 'x' })
})

const strange = {
  '<img src=x onerror=alert(1)>': '<script>alert(1)</script>',
  '控制/台': '你好',
  'bell\u0007': 'a\u0007\r\nb\r\n',
  'turn\u202egnp': '\u202e',
}

test('unusual keys and values are shown safely and saved unchanged', { skip }, async (t) => {
  const bytes = Uint8Array.of(0xff, 0, 0x61)
  const { page, etcd } = await open(t, { ...strange, '/bytes': bytes, '/long': 'x'.repeat(1_000_000) })
  for (const name of ['<img src=x onerror=alert(1)>', 'bell\\u{7}', 'turn\\u{202e}gnp']) {
    await page.getByRole('treeitem', { name }).click()
    await page.getByRole('heading', { name }).waitFor()
  }
  await page.getByRole('treeitem', { name: '/bytes' }).click()
  await page.getByRole('textbox', { name: 'Value' }).getByText('ff 00 61').waitFor()
  await page.getByRole('treeitem', { name: '/long' }).click()
  await page.getByText('1 MB').waitFor()
  await page.getByRole('treeitem', { name: 'bell' }).click()
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'Value' }).press('Control+Home')
  await page.keyboard.type('x')
  await page.keyboard.press('Control+s')
  await page.getByText(/^Saved/).waitFor()
  assert.equal((await etcd.get('bell\u0007')).value, 'xa\u0007\r\nb\r\n')
})

async function valuesOf(etcd: Etcd): Promise<Record<string, string>> {
  return Object.fromEntries((await etcd.list().all()).map(({ key, value }) => [key, value]))
}

test('the editor checks all of a large JSON value, not only its visible part', { skip }, async (t) => {
  const value = JSON.stringify(
    Array.from({ length: 3000 }, (_, id) => ({ id })),
    undefined,
    2,
  )
  const { page } = await open(t, { '/large': value }, { path: '#/keys?key=/large' })
  await page.getByRole('button', { name: 'Edit' }).click()
  const editor = page.locator('[contenteditable=true]')
  const warning = page.getByText('is not valid JSON')
  await editor.press('ControlOrMeta+Home')
  await editor.press('x')
  await warning.filter({ hasText: 'Line 1 ' }).waitFor()
  await editor.press('Backspace')
  await warning.waitFor({ state: 'detached' })
})
