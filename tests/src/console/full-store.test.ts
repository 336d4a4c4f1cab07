/** The web console's guided way out of a full store. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Etcd, EtcdError } from '@etcd-ts/client'
import {
  ClusterProcess,
  findEtcd,
  freeAfter,
  ourServer,
  ServerProcess,
  skipWithout,
  tier,
} from '@etcd-ts/testkit'
import type { Locator, Page } from 'playwright-core'
import { assertReadable } from './accessibility.ts'
import { openConsole, withoutBrowser } from './in-browser.ts'

const flags = ['--quota-backend-bytes=4000000']
const VALUE = 'x'.repeat(100_000)

/** Writes until the quota is exceeded. */
async function fill(etcd: Etcd, keyAt: (index: number) => string): Promise<void> {
  try {
    for (let index = 0; ; index++) await etcd.put(keyAt(index), VALUE)
  } catch (error) {
    if (!(error instanceof EtcdError) || error.reason !== 'noSpace') throw error
  }
}

function nextStep(page: Page, title: string): Locator {
  return page.locator('[aria-current=step]', { has: page.getByRole('heading', { name: title }) })
}

async function confirm(step: Locator, action: string): Promise<void> {
  await step.getByRole('button', { name: action }).click()
  await step.getByRole('dialog').getByRole('button', { name: action }).click()
}

test(
  'a store full of live keys recovers with one delete and one compaction',
  { skip: withoutBrowser },
  async (t) => {
    const { clientUrl: url } = await ServerProcess.start(t, { flags })
    const etcd = new Etcd(url)
    freeAfter(t, () => etcd.close())
    await etcd.put('/config/color', 'green')
    const { page } = await openConsole(t, { url })
    await page.locator('.space.good [role=meter]').waitFor()
    for (let index = 0; index < 33; index++) await etcd.put(`/logs/${index}`, VALUE)
    await page.getByRole('heading', { name: 'The database uses 82% of its quota.' }).waitFor()
    await page.locator('.space.warn [role=meter]').waitFor()
    await fill(etcd, (index) => `/logs/more-${index}`)
    await page.getByRole('heading', { name: 'The storage quota is exceeded' }).waitFor()
    await page.locator('.space.bad [role=meter]').waitFor()
    await page.getByRole('link', { name: 'Free up space' }).click()
    await page.getByText('Live keys take most of the space.').waitFor()
    await nextStep(page, 'Delete the keys').getByRole('link', { name: '/logs/' }).click()
    await page.getByRole('button', { name: 'Delete all' }).click()
    await page.getByRole('dialog').getByRole('button', { name: 'Delete all' }).click()
    await page.getByRole('link', { name: 'The storage quota is exceeded' }).click()
    await page.getByText('History takes most of the space.').waitFor()
    await confirm(nextStep(page, 'Compact the history'), 'Compact')
    await page.getByRole('heading', { name: 'Every member has room.' }).waitFor()
    // The tombstones that the compaction keeps do not count, so they are no part of the size either.
    await page
      .getByRole('region', { name: 'Members' })
      .getByText(/History\s*0 bytes/)
      .waitFor()
    await etcd.put('/logs/0', VALUE)
    assert.equal((await etcd.get('/config/color'))?.value, 'green')
  },
)

test(
  'the space page shows the limits of prefixes, and which is full',
  { skip: withoutBrowser },
  async (t) => {
    const { clientUrl: url } = await ServerProcess.start(t, {
      flags: ['--quota-prefix-bytes=/apps/*/=1010000'],
    })
    const etcd = new Etcd(url)
    freeAfter(t, () => etcd.close())
    await etcd.put('/apps/<b>\u202e/key', VALUE)
    for (let index = 0; index < 8; index++) await etcd.put('/apps/logs/last', VALUE)
    const { page } = await openConsole(t, { url, path: '#/space' })
    await page.getByRole('heading', { name: /"\/apps\/logs\/" uses 79% of its limit, and writes/ }).waitFor()
    const limits = page.getByRole('region', { name: 'Limits per prefix' })
    await limits.locator('.warn').getByRole('meter', { name: '/apps/logs/' }).waitFor()
    await limits.getByRole('link', { name: '/apps/<b>' }).locator('.escape').waitFor()
    await assertReadable(page)
    await confirm(page.getByRole('listitem').filter({ hasText: 'Compact the history' }), 'Compact')
    await page.getByRole('heading', { name: 'Every member has room.' }).waitFor()
    await etcd.put('/apps/logs/last', VALUE)
  },
)

const real = findEtcd('3.7')?.server

test(
  'members of etcd are defragmented, and the alarm stays until all have room',
  { skip: withoutBrowser || (skipWithout(real, 'etcd 3.7') ?? false), ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { programs: [ourServer(), real!, real!], flags })
    const others = cluster.members.map(({ server }) => server.clientUrl)
    const etcd = new Etcd(others[0])
    freeAfter(t, () => etcd.close())
    // The files of etcd's members differ by several values, so the one that did not raise the alarm may still have
    // room. A large last write takes the data itself past 95% on all members.
    for (let i = 0; i < 25; i++) await etcd.put('/status', VALUE)
    await etcd.put('/status', VALUE.repeat(14))
    await fill(etcd, () => '/status')
    // While the large value is live, etcd copies it with every commit to its page, and soon is full again.
    await etcd.delete('/status')
    const { page, expect } = await openConsole(t, { url: others[0]!, others, path: '#/space' })
    expect(/status of 404|ERR_FAILED/) // etcd has no diagnostics, and m3 is blocked below
    await page.getByText('Needed on m2 and m3 after the compaction').waitFor()
    await page.route(`${others[2]}/**`, (route) => route.abort())
    await page.getByText(`etcdctl --endpoints=${others[2]} defrag`).first().waitFor()
    await confirm(nextStep(page, 'Compact the history'), 'Compact')
    await page.getByText('Free pages still count against the quota on m2.').waitFor()
    await assertReadable(page)
    await confirm(nextStep(page, 'Defragment'), 'Defragment')
    await page.getByText('This page cannot tell whether there is room on m3.').waitFor()
    const clear = page.getByRole('button', { name: 'Clear alarm' })
    assert.equal(await clear.count(), 0)

    await page.unroute(`${others[2]}/**`)
    await page.getByText('Free pages still count against the quota on m3.').waitFor()
    assert.equal(await clear.count(), 0)
    await confirm(nextStep(page, 'Defragment'), 'Defragment')
    await confirm(nextStep(page, 'Clear the alarm'), 'Clear alarm')
    await page.getByRole('heading', { name: 'Every member has room.' }).waitFor()
    for (const endpoint of others) {
      const member = new Etcd(endpoint)
      freeAfter(t, () => member.close())
      await member.put('/status', VALUE)
    }
    assert.deepEqual(await etcd.maintenance.alarms(), [])
  },
)
