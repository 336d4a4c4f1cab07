/** The charts, findings and activity tables of the web console. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Etcd } from '@etcd-ts/client'
import { ClusterProcess, eventually, freeAfter, ServerProcess, tier } from '@etcd-ts/testkit'
import { assertFits, assertReadable } from './accessibility.ts'
import { openConsole, withoutBrowser } from './in-browser.ts'

const skip = withoutBrowser

const languages = [
  {
    language: 'en',
    finding: 'The cluster has an even number of voting members (2).',
    requests: /^Requests .* m1: latest [\d.]+, highest (?!0\. )[\d.]+\. m2: /,
    size: /^Size .* Used: latest 1\.02 MB, .* Quota: latest 4 MB/,
    prefixes: 'Hottest prefixes',
    details: 'What fills it',
  },
  {
    language: 'zh-CN',
    finding: '集群的投票成员数为偶数（2）。',
    requests: /^请求.* m1：最新 [\d.]+，最高 (?!0。)[\d.]+。 m2：/,
    size: /^数据大小.*已使用：最新 1\.02 MB，.*配额：最新 4 MB/,
    prefixes: '最热的前缀',
    details: '查看占用',
  },
]

/** The number of pixels in the first chart that have a color, unlike its gray axes. */
const COLORED_PIXELS = `(() => {
  const canvas = document.querySelector('.plot canvas')
  const { data } = canvas?.getContext('2d').getImageData(0, 0, canvas.width, canvas.height) ?? { data: [] }
  return data.filter((red, at) => at % 4 === 0 && data[at + 3] > 200 && data[at + 1] - red > 60).length
})()`

test(
  'the pages show real figures in both languages and themes, at 360 and 1,600 px',
  { skip, ...tier('long') },
  async (t) => {
    const cluster = await ClusterProcess.start(t, { size: 2, flags: ['--quota-backend-bytes=4000000'] })
    const others = cluster.members.map(({ server }) => server.clientUrl)
    const etcd = new Etcd(others[0])
    freeAfter(t, () => etcd.close())
    await etcd.put(`/images/${'a-long-name-'.repeat(10)}`, 'x'.repeat(1_000_000))
    for (const [index, { language, ...texts }] of languages.entries()) {
      const { page } = await openConsole(t, { url: others[0]!, others, language })
      const checkLooks = async (): Promise<void> => {
        for (const [look, width] of [360, 1600].entries()) {
          await page.setViewportSize({ width, height: 900 })
          await page.emulateMedia({ colorScheme: look === index ? 'light' : 'dark' })
          // The full check takes seconds, so each language gets it in one theme.
          await (width === 1600 ? assertReadable(page) : assertFits(page))
        }
      }
      await page.getByRole('heading', { name: texts.finding }).waitFor()
      for (let i = 0; i < 5; i++) await etcd.put(`/jobs/${i}`, '')
      await page.getByRole('img', { name: texts.requests }).waitFor()
      await eventually(
        'a line in the chart',
        90_000,
        async () => (await page.evaluate(COLORED_PIXELS)) !== 0 || undefined,
      )
      await page
        .getByRole('table', { name: texts.prefixes })
        .getByRole('link', { name: '/jobs/' })
        .first()
        .waitFor()
      await checkLooks()
      await page.getByRole('link', { name: 'm1' }).click()
      await page.getByRole('img', { name: texts.size }).waitFor()
      await checkLooks()
      await page.goBack()
      await page.getByRole('link', { name: texts.details }).click()
      await page.getByRole('row', { name: '/images/ 1 1 MB' }).waitFor()
      await checkLooks()
    }
  },
)

test(
  'a finding has a command to copy, and other users than root see charts but no clients',
  { skip },
  async (t) => {
    const { clientUrl: url } = await ServerProcess.start(t, { flags: ['--bcrypt-cost=4'] })
    const etcd = new Etcd(url)
    const { id } = await etcd.members.add('http://127.0.0.1:1', { learner: true })
    for (const name of ['root', 'ada']) await etcd.users.add(name, 'secret')
    await etcd.users.grant('root', 'root')
    await etcd.setAuthentication(true)
    await etcd.close()
    const { page, expect } = await openConsole(t, { url })
    expect(/status of 40[013]/)
    await page.getByLabel('Username').fill('ada')
    await page.getByLabel('Password').fill('secret')
    await page.getByRole('button', { name: 'Sign in' }).click()
    await page.getByRole('heading', { name: 'Waiting for http://127.0.0.1:1 to join.' }).waitFor()
    await page.getByText(`etcdctl --endpoints=${url} --user=ada member remove ${id.toString(16)}`).waitFor()
    await page.getByRole('img', { name: /^Size .* Quota: latest 2.15 GB/ }).waitFor()
    await page.getByText('Only users with the root role can see this').waitFor()
    assert.equal(await page.getByRole('table').count(), 0)
  },
)
