/** The screenshots of the web console in the docs. `ETCD_TS_REWRITE=1` retakes them, which needs a CJK font. */
import { join } from 'node:path'
import { test } from 'node:test'
import { Etcd } from '@etcd-ts/client'
import { ClusterProcess, freeAfter, repositoryRoot, skipLong } from '@etcd-ts/testkit'
import { openConsole, withoutBrowser } from './in-browser.ts'

const isTaking = process.env['ETCD_TS_REWRITE'] === '1'

const pictures = [
  { name: 'cluster', language: 'en', path: '', height: 740, ready: 'All 3 members are healthy.' },
  { name: 'keys.en', language: 'en', path: '#/keys?key=/config/web', height: 600, ready: 'revision 3' },
  { name: 'keys.zh-CN', language: 'zh-CN', path: '#/keys?key=/config/web', height: 600, ready: '修订版本 3' },
]

test(
  'the console is as the documentation shows it',
  { skip: isTaking ? withoutBrowser : withoutBrowser || skipLong },
  async (t) => {
    const cluster = await ClusterProcess.start(t)
    const others = cluster.members.map(({ server }) => server.clientUrl)
    const etcd = new Etcd(others)
    freeAfter(t, () => etcd.close())
    await etcd.put('/config/web', '{"port":80,"hosts":["www.example.com"]}')
    await etcd.put('/config/web', '{"port":8080,"hosts":["www.example.com","example.com"],"tls":true}')
    await etcd.put('/config/color', 'green')
    for (const name of ['ada', 'bob', 'eve']) await etcd.put(`/sessions/${name}`, 'online')
    for (let i = 1; i <= 5; i++) await etcd.put(`/services/web/${i}`, `http://10.0.0.${i}:8080`)
    await etcd.delete('/sessions/eve')
    for (const { name, ready, ...options } of pictures) {
      const { page } = await openConsole(t, { url: others[0]!, others, width: 1120, ...options })
      await page.getByText(ready).first().waitFor()
      await page
        .locator(
          '.cluster:has(meter):has(.change):not(:has-text("–")), .keys-page:has(.cm-line span):has(.history li) .row[aria-selected="true"]',
        )
        .first()
        .waitFor()
      if (isTaking)
        await page.screenshot({ path: join(repositoryRoot, 'docs', 'images', `console-${name}.png`) })
    }
  },
)
