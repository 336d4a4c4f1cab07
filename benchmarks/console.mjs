// `node benchmarks/console.mjs [KEYS]`: measures the web console in Chromium on a member with KEYS keys (default: a
// million): page load, opening a prefix, the tab's memory, and keyboard latency while a thousand keys change per
// second.
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { root, setup } from '../scripts/setup.mjs'

await setup()
const { etcdserverpb } = await import('@etcd-ts/api')
const { fill } = await import('./fill.mjs')
const { Server } = await import('./servers.mjs')
const { chromium } = createRequire(join(root, 'tests', 'package.json'))('playwright-core')

const keys = Number(process.argv[2] ?? 1_000_000)
const ROUNDS = 5
const FOLDERS = 500
const CHANGES_A_SECOND = 1000
const CHANGING_SECONDS = 15
const PRESSES_A_SECOND = 5

const server = new Server('console', [join(root, 'bin', 'etcd')])
await server.start()
await fill(server, '/flat/', keys / 2)
for (let i = 0; i < FOLDERS; i++) await fill(server, `/deep/${i}/`, keys / 2 / FOLDERS)

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium' })

/** Opens a page with a cold cache. @returns the page and its load time */
async function open(path) {
  const context = await browser.newContext()
  const page = await context.newPage()
  await page.goto(`${server.clientUrl}/ui/${path}`)
  await page.locator('[role=treeitem]').first().waitFor()
  const times = await page.evaluate(() => ({
    paintMs: performance.getEntriesByName('first-contentful-paint')[0].startTime,
    treeMs: performance.now(),
  }))
  return { page, ...times }
}

/** Milliseconds from a click on a folder until the first key or folder in it is drawn. */
function openFolder(page, path) {
  return page.evaluate(async (path) => {
    const rows = () => Array.from(document.querySelectorAll('[role=treeitem]'))
    const row = rows().find(({ textContent }) => textContent.startsWith(path))
    const level = Number(row.ariaLevel) + 1
    const began = performance.now()
    row.click()
    while (
      !rows().some(({ ariaLevel, classList }) => Number(ariaLevel) === level && !classList.contains('more'))
    )
      await new Promise((resolve) => requestAnimationFrame(resolve))
    const passedMs = performance.now() - began
    row.click() // closes it
    return passedMs
  }, path)
}

/** Memory of the tab that no other process shares, as the browser's task manager counts it. */
async function memoryOfTab() {
  const session = await browser.newBrowserCDPSession()
  const { processInfo } = await session.send('SystemInfo.getProcessInfo')
  const sizes = processInfo
    .filter(({ type }) => type === 'renderer')
    .map(({ id }) => Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${id}/status`, 'utf8'))[1]) / 1024)
  return Math.max(...sizes)
}

/** Changes keys at a steady rate: old ones of a folder, and every other time a new one. */
async function change(seconds) {
  const client = server.client()
  const began = performance.now()
  const puts = []
  for (let i = 0; i < seconds * CHANGES_A_SECOND; i++) {
    const name = i % 2 === 0 ? `/flat/${String(i % 100).padStart(8, '0')}` : `/new/${i}`
    const put = { key: Buffer.from(name), value: Buffer.from(`change ${i}`) }
    puts.push(client.unary('/etcdserverpb.KV/Put', etcdserverpb.PutRequest.encode(put)))
    const aheadMs = (i * 1000) / CHANGES_A_SECOND - (performance.now() - began)
    if (aheadMs > 5) await new Promise((resolve) => setTimeout(resolve, aheadMs))
  }
  await Promise.all(puts)
  client.close()
}

/** Navigates the tree. @returns the milliseconds from each key press to the next frame, in ascending order */
async function press(page, seconds) {
  await page.evaluate(() => {
    window.answers = []
    addEventListener('keydown', ({ timeStamp }) =>
      requestAnimationFrame(() => setTimeout(() => window.answers.push(performance.now() - timeStamp))),
    )
  })
  await page.getByRole('tree').focus()
  for (let i = 0; i < seconds * PRESSES_A_SECOND; i++) {
    await page.keyboard.press(i % 20 < 10 ? 'ArrowDown' : 'ArrowUp')
    await page.waitForTimeout(1000 / PRESSES_A_SECOND)
  }
  return (await page.evaluate(() => window.answers)).toSorted((a, b) => a - b)
}

const rows = []
const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1]
const inMs = (value) => `${value.toFixed(0)} ms`

const loads = []
for (let round = 0; round <= ROUNDS; round++) {
  const { page, paintMs, treeMs } = await open('#/keys')
  const folders = { deepMs: await openFolder(page, '/deep/'), flatMs: await openFolder(page, '/flat/') }
  // The first round warms up.
  if (round > 0) loads.push({ paintMs, treeMs, ...folders })
  await page.context().close()
}
const medianOf = (name) => inMs(median(loads.map((load) => load[name])))
rows.push(['first paint', medianOf('paintMs')])
rows.push(['the tree is there', medianOf('treeMs')])
rows.push([`a folder of ${FOLDERS} folders opens`, medianOf('deepMs')])
rows.push([`a folder of ${(keys / 2).toLocaleString('en')} keys opens`, medianOf('flatMs')])

const { page } = await open('#/keys?folder=/flat/')
await page.locator('[role=treeitem][aria-level="2"]').first().waitFor()
rows.push(['memory of the tab', `${(await memoryOfTab()).toFixed(0)} MiB`])
const [answers] = await Promise.all([press(page, CHANGING_SECONDS), change(CHANGING_SECONDS)])
rows.push([
  `keyboard latency while ${CHANGES_A_SECOND.toLocaleString('en')} keys change per second`,
  `${inMs(median(answers))}, at most ${inMs(answers.at(-1))}`,
])
rows.push(['memory of the tab after that', `${(await memoryOfTab()).toFixed(0)} MiB`])

await browser.close()
await server.stop()
server.remove()
for (const [name, value] of rows) process.stdout.write(`| ${name} | ${value} |\n`)
