/** The web console beside many keys and many changes: how much it asks for, and how much it keeps, is bounded. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Etcd, type Step } from '@etcd-ts/client'
import { count, freeAfter, type Scope, ServerProcess } from '@etcd-ts/testkit'
import type { Page } from 'playwright-core'
import { openConsole, withoutBrowser } from './in-browser.ts'

const keys = count({ ci: 200_000, local: 20_000 })
const changes = count({ ci: 5000, local: 2000 })

const KEYS_PER_TXN = 1000
const skip = withoutBrowser

/** Puts as many keys as `nameOf` is to name. */
async function fill(etcd: Etcd, total: number, nameOf: (i: number) => string): Promise<void> {
  let next = 0
  const work = async (): Promise<void> => {
    while (next < total) {
      const from = next
      next = Math.min(total, from + KEYS_PER_TXN)
      const puts = Array.from({ length: next - from }, (_, i): Step<string> => ({
        put: nameOf(from + i),
        value: 'x',
      }))
      await etcd.txn({ do: puts })
    }
  }
  await Promise.all(Array.from({ length: 4 }, work))
}

interface World {
  readonly etcd: Etcd
  readonly url: string
}

async function start(scope: Scope): Promise<World> {
  const { clientUrl: url } = await ServerProcess.start(scope, { flags: [`--max-txn-ops=${KEYS_PER_TXN}`] })
  const etcd = new Etcd({ endpoints: [url], timeoutMs: 60_000 })
  freeAfter(scope, () => etcd.close())
  return { etcd, url }
}

/** What the page has asked for, until it is asked anew. */
function callsOf(page: Page): () => readonly string[] {
  let calls: string[] = []
  page.on('request', (request) => calls.push(request.url()))
  return () => {
    const made = calls.filter((url) => url.includes('/v3/kv/'))
    calls = []
    return made
  }
}

/** Lines that the page knows of, and those of them that are in it. */
async function linesOf(page: Page): Promise<{ readonly known: number; readonly drawn: number }> {
  const tree = page.getByRole('tree')
  const drawn = await tree.getByRole('treeitem').count()
  const { height } = (await tree.locator('> [role=none]').boundingBox())!
  return { known: height / 32, drawn }
}

test(`${keys} keys: a page reads what it shows`, { skip, timeout: 600_000 }, async (t) => {
  const { etcd, url } = await start(t)
  const half = keys / 2
  await fill(etcd, half, (i) => `/flat/${String(i).padStart(7, '0')}`)
  await fill(etcd, half, (i) => `/deep/${i % 500}/${i}`)
  const { page } = await openConsole(t, { url })
  const calls = callsOf(page)
  const tree = page.getByRole('tree')
  await page.getByRole('link', { name: 'Keys', exact: true }).click()
  await tree.getByRole('treeitem', { name: `/flat/ ${half.toLocaleString('en')}` }).waitFor()
  // Who one is, what has changed last, and the tree.
  assert(calls().length <= 12)
  await tree.getByRole('treeitem', { name: '/flat/' }).click()
  await tree.getByRole('treeitem', { name: '0000001' }).waitFor()
  assert(calls().length <= 12)
  // Its folders are many and large: the page jumps over what is in them.
  await tree.getByRole('treeitem', { name: '/deep/' }).click()
  await tree.getByRole('treeitem', { name: `0/ ${(half / 500).toLocaleString('en')}`, exact: true }).waitFor()
  assert(calls().length <= 40)
  const { known, drawn } = await linesOf(page)
  assert(known <= 300 && drawn <= 60, `${known} lines, ${drawn} of them drawn`)
  await page.goto(`${url}/ui/#/keys?find=/flat/${String(half - 1).padStart(7, '0')}`)
  await tree.getByRole('treeitem', { name: String(half - 1) }).waitFor()
})

test(
  `${changes} changes as fast as they come: the page follows in a few steps`,
  { skip, timeout: 600_000 },
  async (t) => {
    const { etcd, url } = await start(t)
    await etcd.put('/jobs/first', 'x')
    const { page } = await openConsole(t, { url, path: '#/keys?folder=/jobs/' })
    const tree = page.getByRole('tree')
    await tree.getByRole('treeitem', { name: '/jobs/ 1' }).waitFor()
    await tree.getByRole('treeitem', { name: 'first' }).waitFor()
    const calls = callsOf(page)
    await fill(etcd, changes, (i) => `/jobs/${String(i).padStart(7, '0')}`)
    await tree.getByRole('treeitem', { name: `/jobs/ ${(changes + 1).toLocaleString('en')}` }).waitFor()
    await page.getByText(`${(changes + 1).toLocaleString('en')} keys`).waitFor()
    const made = calls().length
    assert(made <= changes / 20, `${made} calls`)
    const { known } = await linesOf(page)
    assert(known <= 1200, `${known} lines`)
    // A key that changes all the time is read now and then.
    await tree.getByRole('treeitem', { name: '0000000' }).click()
    await page.getByRole('textbox', { name: 'Value' }).getByText('x').waitFor()
    calls()
    await Promise.all(Array.from({ length: changes }, () => etcd.put('/jobs/0000000', 'changing')))
    await etcd.put('/jobs/0000000', 'changed')
    await page.getByRole('textbox', { name: 'Value' }).getByText('changed').waitFor()
    await page.getByText(`version ${(changes + 2).toLocaleString('en')}`).waitFor()
    const read = calls().length
    assert(read <= changes / 4, `${read} calls`)
  },
)
