/** With many keys and a high write rate, the console's requests and memory use stay bounded. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Etcd, type Step } from '@etcd-ts/client'
import { count, freeAfter, type Scope, ServerProcess, tier } from '@etcd-ts/testkit'
import type { Page } from 'playwright-core'
import { openConsole, withoutBrowser } from './in-browser.ts'

const keys = count({ ci: 200_000, local: 20_000 })
const changes = count({ ci: 5000, local: 2000 })

const KEYS_PER_TXN = 1000
const skip = withoutBrowser

/** Puts `total` keys, named by `nameOf`. */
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

/** Returns a function that yields the page's KV requests since its previous call. */
function callsOf(page: Page): () => readonly string[] {
  let calls: string[] = []
  page.on('request', (request) => calls.push(request.url()))
  return () => {
    const made = calls.filter((url) => url.includes('/v3/kv/'))
    calls = []
    return made
  }
}

/** The number of rows that the tree has loaded, and the number in the DOM. */
async function linesOf(page: Page): Promise<{ readonly known: number; readonly drawn: number }> {
  const tree = page.getByRole('tree')
  const drawn = await tree.getByRole('treeitem').count()
  const { height } = (await tree.locator('> [role=none]').boundingBox())!
  return { known: height / 32, drawn }
}

test(`${keys} keys: a page reads what it shows`, { skip, timeout: 600_000, ...tier('long') }, async (t) => {
  const { etcd, url } = await start(t)
  const half = keys / 2
  await fill(etcd, half, (i) => `/flat/${String(i).padStart(7, '0')}`)
  await fill(etcd, half, (i) => `/deep/${i % 500}/${i}`)
  const { page } = await openConsole(t, { url })
  const calls = callsOf(page)
  const tree = page.getByRole('tree')
  await page.getByRole('link', { name: 'Keys', exact: true }).click()
  await tree.getByRole('treeitem', { name: `/flat/ ${half.toLocaleString('en')}` }).waitFor()
  // The session probe, the recent changes and the tree.
  assert(calls().length <= 12)
  await tree.getByRole('treeitem', { name: '/flat/' }).click()
  await tree.getByRole('treeitem', { name: '0000001' }).waitFor()
  assert(calls().length <= 12)
  // This folder has many large subfolders, whose contents the page must skip.
  await tree.getByRole('treeitem', { name: '/deep/' }).click()
  await tree.getByRole('treeitem', { name: `0/ ${(half / 500).toLocaleString('en')}`, exact: true }).waitFor()
  assert(calls().length <= 40)
  const { known, drawn } = await linesOf(page)
  assert(known <= 300 && drawn <= 60, `${known} lines, ${drawn} of them drawn`)
  await page.goto(`${url}/ui/#/keys?find=/flat/${String(half - 1).padStart(7, '0')}`)
  await tree.getByRole('treeitem', { name: String(half - 1) }).waitFor()
})

test(`a burst of ${changes} writes causes few requests`, { skip, timeout: 600_000 }, async (t) => {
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
  // Reads of a constantly changing key are throttled.
  await tree.getByRole('treeitem', { name: '0000000' }).click()
  await page.getByRole('textbox', { name: 'Value' }).getByText('x').waitFor()
  calls()
  await Promise.all(Array.from({ length: changes }, () => etcd.put('/jobs/0000000', 'changing')))
  await etcd.put('/jobs/0000000', 'changed')
  await page.getByRole('textbox', { name: 'Value' }).getByText('changed').waitFor()
  await page.getByText(`version ${(changes + 2).toLocaleString('en')}`).waitFor()
  const read = calls().length
  assert(read <= changes / 4, `${read} calls`)
})
