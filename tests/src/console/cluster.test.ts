/** Membership and maintenance actions in the web console. */
import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { Etcd } from '@etcd-ts/client'
import { ClusterProcess, freeAfter, ourUtlCommand, ServerProcess } from '@etcd-ts/testkit'
import { assertReadable } from './accessibility.ts'
import { openConsole, withoutBrowser } from './in-browser.ts'

const skip = withoutBrowser

test('leadership transfer and membership changes, with a preview of the quorum', { skip }, async (t) => {
  const cluster = await ClusterProcess.start(t)
  const others = cluster.members.map(({ server }) => server.clientUrl)
  const etcd = new Etcd(others)
  freeAfter(t, () => etcd.close())
  const leader = await cluster.leader()
  const own = leader.server.clientUrl
  const follower = cluster.members.find((member) => member !== leader)!
  const { page, expect } = await openConsole(t, { url: own, others })
  expect(/status of 503|ERR_CONNECTION_RE(FUSED|SET)/) // between two leaders, and when the removed member ends
  await page.getByRole('link', { name: follower.name }).click()
  await page.getByRole('button', { name: 'Make leader' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Make leader' }).click()
  await page.getByText('Leader', { exact: true }).waitFor()
  await assertReadable(page)
  await page.getByRole('button', { name: 'Remove' }).click()
  await page.getByText('The quorum will be 2 of 2 voting members.').waitFor()
  await assertReadable(page)
  await page.getByRole('dialog').getByRole('button', { name: 'Remove' }).click()
  await follower.server.exit()
  await page.getByRole('heading', { name: 'The cluster has an even number of voting members (2).' }).waitFor()
  await page.getByText('Keep them if each of two sites has half').waitFor()
  await page.getByRole('button', { name: 'Add member' }).click()
  const warning = page.getByText('Make the halves equal again promptly.')
  assert.equal(await warning.count(), 0)
  await page.getByRole('checkbox').uncheck()
  await warning.waitFor()
  await page.getByRole('checkbox').check()
  await page.getByLabel('Name').fill('new')
  await page.getByLabel('Peer URL').fill('http://127.0.0.1:1')
  await page.getByRole('button', { name: 'Add', exact: true }).click()
  await page.getByText('--initial-cluster-state=existing').waitFor()
  const members = await etcd.members.list()
  assert.equal(members.length, 3)
  assert.equal(members.find(({ isLearner }) => isLearner)?.peerUrls[0], 'http://127.0.0.1:1')
})

test('the list and the page of a member show its leader rank', { skip }, async (t) => {
  const { clientUrl: url } = await ServerProcess.start(t, { flags: ['--leader-rank=2'] })
  const { page } = await openConsole(t, { url })
  await page.getByText('Leader rank 2').waitFor()
  await page.getByRole('link', { name: 'm1' }).click()
  assert.equal(await page.locator('dt:text("Leader rank") + dd').textContent(), '2')
})

test(
  'with sites, the page shows what each loss costs, and the dialogs warn of a majority',
  { skip },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 2, flags: ['--strict-reconfig-check=false'] })
    await cluster.kill()
    for (const [at, { server }] of cluster.members.entries())
      server.flags = [...server.flags, `--site=${'AB'[at]}`]
    await cluster.start()
    await cluster.join({ learner: true, flags: ['--site=A'] })
    const [url, ...others] = cluster.members.map(({ server }) => server.clientUrl)
    const { page } = await openConsole(t, { url: url!, others })
    await page.getByText('If site B is lost, writes stop until you recover').waitFor()
    await assertReadable(page)
    const warning = (site: string) =>
      page.getByRole('dialog').getByText(`Site ${site} will be a quorum by itself`)
    const cancel = () => page.getByRole('button', { name: 'Cancel' }).click()

    await page.getByRole('button', { name: 'Add member' }).click()
    await page.getByLabel('Site').fill('B')
    assert.equal(await warning('B').count(), 0)
    await page.getByRole('checkbox').uncheck()
    await warning('B').waitFor()
    await page.getByLabel('Site').fill('C')
    await warning('B').waitFor({ state: 'detached' })
    assert.doesNotMatch(await page.getByRole('dialog').innerText(), /by itself|two sites/)
    await cancel()

    await page.getByRole('link', { name: 'm1' }).click()
    await page.getByRole('button', { name: 'Remove' }).click()
    await warning('B').waitFor()
    await cancel()
    await page.goBack()
    await page.getByRole('link', { name: 'm3' }).click()
    await page.getByRole('button', { name: 'Promote' }).click()
    await warning('A').waitFor()
    await page.getByRole('dialog').getByRole('button', { name: 'Promote' }).click()
    await page.getByRole('heading', { name: 'Site A is a quorum by itself.' }).waitFor()

    await page.goBack()
    await page.getByRole('button', { name: 'Add member' }).click()
    await page.getByLabel('Name').fill('new')
    await page.getByLabel('Peer URL').fill('http://127.0.0.1:1')
    await page.getByLabel('Site').fill('B')
    await page.getByRole('button', { name: 'Add', exact: true }).click()
    await page.getByText('--site=B').waitFor()
  },
)

test('a member that joins later shows its status after a reload', { skip }, async (t) => {
  const cluster = await ClusterProcess.start(t, { size: 1 })
  const url = cluster.members[0]!.server.clientUrl
  const { page } = await openConsole(t, { url })
  await page.getByRole('heading', { name: 'The member is healthy.' }).waitFor()
  const { name, server } = await cluster.join({ learner: true })
  await page.getByRole('link', { name }).click()
  await page.getByRole('button', { name: 'Reload' }).waitFor()
  const { hash } = new URL(page.url())
  const reloaded = await openConsole(t, { url, others: [server.clientUrl], path: hash })
  await reloaded.page.getByText('Lag (log entries)').waitFor()
  assert.equal(await reloaded.page.getByRole('button', { name: 'Reload' }).count(), 0)
})

test('snapshot download, compaction and defragmentation', { skip }, async (t) => {
  const { clientUrl: url } = await ServerProcess.start(t)
  const etcd = new Etcd(url)
  freeAfter(t, () => etcd.close())
  await etcd.put('/k', 'old')
  await etcd.put('/k', 'new')
  const { page } = await openConsole(t, { url })
  const saved = page.waitForEvent('download')
  await page.getByRole('button', { name: 'Download snapshot' }).click()
  const path = await (await saved).path()
  const [utl, ...args] = ourUtlCommand()
  assert.match(execFileSync(utl!, [...args, 'snapshot', 'status', path], { encoding: 'utf8' }), /, 3, \d+, /)
  await page.getByRole('button', { name: 'Compact' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Compact' }).click()
  await page.getByText('History compacted up to revision 3.').waitFor()
  await assert.rejects(etcd.get('/k', { revision: 2 }), { reason: 'compacted' })
  await page.getByRole('button', { name: 'Defragment' }).click()
  await page.getByRole('dialog').getByRole('button', { name: 'Defragment' }).click()
  await page.getByText(/^Defragmented \w+\.$/).waitFor()
})
