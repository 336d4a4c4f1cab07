// @tier long
/** The screenshots of the web console in the docs. `ETCD_TS_REWRITE=1` retakes them, which needs a CJK font. */
import { join } from 'node:path'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Etcd, prefix } from '@etcd-ts/client'
import { ClusterProcess, freeAfter, repositoryRoot, type Scope } from '@etcd-ts/testkit'
import { type ConsoleOptions, openConsole, withoutBrowser } from './in-browser.ts'

const isTaking = process.env['ETCD_TS_REWRITE'] === '1'

/** Long enough for the charts to have a shape. */
const LOAD_MS = isTaking ? 150_000 : 0
const QUOTA_BYTES = 24_000_000

const KEY_PAGE = '.keys-page:has(.cm-line span):has(.history li) .row[aria-selected="true"]'

/** Renews leases, updates pods and reads them, in waves, while watching them. */
async function runController(scope: Scope, url: string, index: number, signal: AbortSignal): Promise<void> {
  const etcd = new Etcd(url)
  freeAfter(scope, () => etcd.close())
  for (const kind of ['pods', 'nodes', 'services'].slice(index)) void watch(etcd, `/registry/${kind}/`)
  for (let round = 0; !signal.aborted; round++) {
    const pod = `/registry/pods/default/web-${(7 * round + index) % 400}`
    await Promise.all([
      etcd.put(pod, JSON.stringify({ round, spec: 'x'.repeat(2000) })),
      round % 4 === 0 && etcd.put(`/registry/leases/node-${round % 25}`, String(round)),
      ...Array.from({ length: 4 - index }, () => etcd.get(pod)),
    ])
    await sleep(70 + 25 * index + 35 * Math.sin(performance.now() / (9000 + 4000 * index)))
  }
}

async function watch(etcd: Etcd, start: string): Promise<void> {
  for await (const _ of etcd.watch(prefix(start)));
}

test('the console is as the documentation shows it', { skip: withoutBrowser }, async (t) => {
  const cluster = await ClusterProcess.start(t, {
    flags: [`--quota-backend-bytes=${QUOTA_BYTES}`, '--auto-compaction-retention=1h'],
  })
  const others = cluster.members.map(({ server }) => server.clientUrl)
  const take = async (name: string, ready: string, options: ConsoleOptions): Promise<void> => {
    const { page } = await openConsole(t, { url: others[0]!, others, width: 1120, ...options })
    await page.locator(ready).first().waitFor()
    if (isTaking)
      await page.screenshot({ path: join(repositoryRoot, 'docs', 'images', `console-${name}.png`) })
    await page.close()
  }
  const etcd = new Etcd(others)
  freeAfter(t, () => etcd.close())
  await etcd.put('/config/web', '{"port":80,"hosts":["www.example.com"]}')
  await etcd.put('/config/web', '{"port":8080,"hosts":["www.example.com","example.com"],"tls":true}')
  await etcd.put('/config/color', 'green')
  for (const name of ['ada', 'bob']) await etcd.put(`/sessions/${name}`, 'online')
  for (let i = 1; i <= 5; i++) await etcd.put(`/services/web/${i}`, `http://10.0.0.${i}:8080`)
  for (const language of ['en', 'zh-CN'])
    await take(`keys.${language}`, KEY_PAGE, { language, path: '#/keys?key=/config/web', height: 600 })

  const stop = new AbortController()
  const load = Promise.all(others.map((url, index) => runController(t, url, index, stop.signal)))
  await sleep(LOAD_MS)
  const home = '.cluster:has(canvas):has(.change):has(.data)'
  await take('cluster', home, { width: 1500, height: 992 }).finally(() => stop.abort())
  await load

  const report = 'x'.repeat(QUOTA_BYTES / 100)
  for (let i = 0; (await etcd.maintenance.alarms()).length === 0; i++)
    await etcd.put(`/reports/${i % 12}`, report).catch(() => undefined) // the last one exceeds the quota
  await take('space', '.steps:has(.data) [aria-current]', { path: '#/space', width: 1280, height: 900 })
})
