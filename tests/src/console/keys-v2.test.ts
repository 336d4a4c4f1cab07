// @tier long
/** The v2 keyspace in the web console. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { GrpcClient, type Scope, ServerProcess, freeAfter } from '@etcd-ts/testkit'
import type { Page } from 'playwright-core'
import { QUICK_PASSWORDS, enableAuth } from '../auth/users.ts'
import { assertReadable } from './accessibility.ts'
import { type ConsoleOptions, openConsole, withoutBrowser } from './in-browser.ts'

const skip = withoutBrowser

interface World {
  readonly page: Page
  readonly expect: (error: RegExp) => void
  /** Sends a v2 request. @returns the response body */
  readonly call: (method: string, path: string, form?: string) => Promise<Answer>
}

interface Answer {
  readonly node?: { readonly value?: string; readonly dir?: boolean; readonly ttl?: number }
  readonly errorCode?: number
}

async function open(scope: Scope, options: ConsoleOptions = {}): Promise<World> {
  const { clientUrl: url } = await ServerProcess.start(scope)
  const call: World['call'] = async (method, path, form) => {
    const headers = { 'Content-Type': 'application/x-www-form-urlencoded' }
    const response = await fetch(`${url}/v2/keys${path}`, { method, headers, body: form ?? null })
    return (await response.json()) as Answer
  }
  await call('PUT', '/config/color', 'value=blue')
  await call('PUT', '/config/size', 'value=7&ttl=600')
  await call('PUT', '/empty', 'dir=true')
  const { page, expect } = await openConsole(scope, { url, path: '#/keys', ...options })
  return { page, expect, call }
}

test('v2 keys and directories form a separate tree that updates live', { skip }, async (t) => {
  const { page, expect, call } = await open(t)
  expect(/404/) // of a key that is gone
  await page.getByRole('link', { name: 'v2 keys' }).click()
  const tree = page.getByRole('tree')
  await tree.getByRole('treeitem', { name: '/empty/' }).waitFor()
  await tree.press('ArrowDown')
  await tree.press('ArrowRight')
  await tree.getByRole('treeitem', { name: 'color' }).waitFor()
  await tree.press('ArrowDown')
  await page.getByRole('heading', { name: '/config/color' }).waitFor()
  await page.getByRole('textbox', { name: 'Value' }).getByText('blue').waitFor()
  await assertReadable(page)
  await call('PUT', '/config/color', 'value=green')
  await page.getByRole('textbox', { name: 'Value' }).getByText('green').waitFor()
  await call('PUT', '/config/deep/er', 'value=x')
  await tree.getByRole('treeitem', { name: 'deep/' }).waitFor()
  await call('DELETE', '/config?recursive=true')
  await tree.getByRole('treeitem', { name: '/config/' }).waitFor({ state: 'detached' })
  await page.getByText('Key not found.').waitFor()
})

test('v2 keys are created, updated and deleted without overwriting newer values', { skip }, async (t) => {
  const { page, expect, call } = await open(t, { path: '#/keys?api=2&key=/config/size' })
  expect(/Failed to load resource/) // a comparison that fails, and a key that is gone
  await page.getByText(/^expires in \d+ s$/).waitFor()
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'Value' }).fill('8')
  await call('PUT', '/config/size', 'value=9&ttl=600')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByRole('button', { name: 'Keep mine' }).click()
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText(/^Saved/).waitFor()
  const { node } = await call('GET', '/config/size')
  assert.equal(node?.value, '8')
  assert((node.ttl ?? 0) > 0, 'it keeps its time limit')
  await page.getByRole('button', { name: 'Set TTL' }).click()
  await page.getByRole('spinbutton').fill('')
  await assertReadable(page)
  await page.getByRole('dialog').getByRole('button', { name: 'Save' }).click()
  await page.getByText(/^expires in/).waitFor({ state: 'detached' })
  await page.getByRole('button', { name: 'Delete', exact: true }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Delete', exact: true }).click()
  await page.getByText('Key not found.').waitFor()
  await page.getByRole('button', { name: 'Undo' }).click()
  await page.getByText('Value restored.').waitFor()
  assert.equal((await call('GET', '/config/size')).node?.value, '8')
})

test('a directory is made, filled and deleted', { skip }, async (t) => {
  const { page, expect, call } = await open(t, {
    path: '#/keys?api=2&folder=/&key=',
    language: 'zh-CN',
    dark: true,
  })
  expect(/Failed to load resource/)
  await page.getByRole('textbox', { name: '名称' }).fill('/jobs')
  await page.getByRole('checkbox').check()
  await assertReadable(page)
  await page.getByRole('button', { name: '创建' }).click()
  await page.getByRole('heading', { name: '/jobs/' }).waitFor()
  assert.equal((await call('GET', '/jobs')).node?.dir, true)
  await page.getByRole('link', { name: '在此新建键' }).click()
  await page.getByRole('textbox', { name: '名称' }).fill('/jobs/one')
  await page.getByRole('button', { name: '继续' }).click()
  await page.getByRole('textbox', { name: '值' }).fill('running')
  await page.getByRole('button', { name: '创建' }).click()
  await page.getByText(/^已保存/).waitFor()
  assert.equal((await call('GET', '/jobs/one')).node?.value, 'running')
  await page.getByRole('link', { name: '/jobs/' }).click()
  await page.getByRole('button', { name: '删除' }).click()
  await page
    .getByRole('dialog', { name: '删除该目录及其中 1 个键？' })
    .getByRole('button', { name: '删除' })
    .click()
  await page.getByRole('treeitem', { name: '/jobs/' }).waitFor({ state: 'detached' })
  assert.equal((await call('GET', '/jobs')).errorCode, 100)
})

test('a v2 user signs in if guests have no access', { skip }, async (t) => {
  const { page, expect, call } = await open(t, { path: '#/keys?api=2' })
  expect(/status of 401/)
  const { origin } = new URL(page.url())
  const change = async (path: string, body: object): Promise<void> => {
    const headers = { Authorization: `Basic ${btoa('root:secret')}` }
    const { ok } = await fetch(`${origin}/v2/auth${path}`, {
      method: 'PUT',
      headers,
      body: JSON.stringify(body),
    })
    assert(ok, path)
  }
  await change('/users/root', { user: 'root', password: 'secret' })
  await change('/enable', {})
  const everything = { kv: { read: ['/*'], write: ['/*'] } }
  await change('/roles/guest', { role: 'guest', revoke: everything })
  await page.reload()
  await page.getByText('The v2 API has separate users.').waitFor()
  assert.equal(await page.getByText('There are no keys yet.').count(), 0)
  await assertReadable(page)
  await page.getByLabel('Username').fill('root')
  await page.getByLabel('Password').fill('wrong')
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByText('Incorrect username or password.').waitFor()
  await page.getByLabel('Password').fill('secret')
  await page.getByRole('button', { name: 'Sign in' }).click()
  await page.getByRole('treeitem', { name: '/config/' }).click()
  await page.getByRole('treeitem', { name: 'color' }).click()
  await page.getByRole('textbox', { name: 'Value' }).getByText('blue').waitFor()
  await page.getByRole('button', { name: 'Edit' }).click()
  await page.getByRole('textbox', { name: 'Value' }).fill('red')
  await page.getByRole('button', { name: 'Save' }).click()
  await page.getByText(/^Saved/).waitFor()
  assert.equal((await call('GET', '/config/color')).errorCode, 110)
})

test('there is no link to v2 keys if the v2 API is disabled', { skip }, async (t) => {
  const { page, expect } = await openConsole(t, { server: { flags: ['--enable-v2=false'] }, path: '#/keys' })
  expect(/404/)
  const asked = page.waitForResponse(/\/v2\/keys/)
  await page.reload()
  assert.equal((await asked).status(), 404)
  await page.getByRole('link', { name: 'All keys' }).waitFor()
  assert.equal(await page.getByRole('link', { name: 'v2 keys' }).count(), 0)
})

test(
  'with authentication on, the page says whether the v2 API is closed or unprotected',
  { skip },
  async (t) => {
    // The console is allowed whatever --cors says.
    const server = await ServerProcess.start(t, { flags: [QUICK_PASSWORDS, '--cors=http://app.example:80'] })
    const grpc = new GrpcClient(server.endpoint)
    freeAfter(t, () => grpc.close())
    await enableAuth(grpc)
    const { page, expect } = await openConsole(t, { url: server.clientUrl, path: '#/keys?api=2' })
    expect(/status of 40[01]|ERR_|WebSocket/) // before the user is known, and when the page is left
    const signIn = async () => {
      const dialog = page.getByRole('dialog', { name: 'Sign in' })
      await dialog.getByLabel('Username').fill('root')
      await dialog.getByLabel('Password').fill('root')
      await dialog.getByRole('button', { name: 'Sign in' }).click()
    }
    await signIn()
    await page.getByText('The v2 API is disabled').waitFor()

    // An open page would poll the member, which responds with 503 while it stops and starts.
    await page.goto('about:blank')
    server.flags = [...server.flags, '--enable-v2']
    await server.restart()
    await page.goto(`${server.clientUrl}/ui/#/`)
    await signIn()
    await page.getByRole('heading', { name: 'The v2 API is open to anonymous clients' }).waitFor()
    await assertReadable(page)
  },
)
