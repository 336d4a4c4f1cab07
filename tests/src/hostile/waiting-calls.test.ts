// A call that waits for other clients leaves nothing behind, even if its caller may no longer delete what it has made.
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { eventually, freeAfter } from '@etcd-ts/testkit'
import { scrape } from './gauges.ts'
import { Connections, whole } from './holders.ts'
import type { Header } from './odd-values.ts'
import { plainVisit } from './plans.ts'
import { scriptOf } from './protocols.ts'
import { WAITING_PATHS, routesOf } from './routes.ts'
import { Target } from './target.ts'

const WAIT_MS = 60_000
const ALL_KEYS = { key: Buffer.of(0), rangeEnd: Buffer.of(0), countOnly: true }

void test('a waiting call whose token is revoked leaves no watcher or key when its client disconnects', async (t) => {
  const target = await Target.start(t, { hasAuth: true, keys: 100 })
  await target.recordGauges()
  const connections = new Connections(target.addresses.client.port)
  freeAfter(t, () => connections.close())
  const watchers = async (): Promise<number> =>
    (await scrape(target.metricsPage)).sum('etcd_debugging_mvcc_watcher_total')
  const keys = async (): Promise<number> =>
    (await target.admin.call(etcdserverpb.KVService.Range, ALL_KEYS)).count
  const firstKeys = await keys()

  // The key of typical requests is first in the queue of the typical lock and election, so these calls wait.
  for (const route of routesOf.client.filter(({ path }) => WAITING_PATHS.test(path))) {
    const call = `${route.path} over ${route.protocol}`
    const token = target.userTokens.at(-1)!
    const headers: Header[] = [
      route.protocol === 'WebSocket' ? ['cookie', `token=${token}`] : ['authorization', token],
    ]
    await connections.send(whole(scriptOf({ ...plainVisit(route), headers, staysOpen: route.isStream })))
    await eventually(`${call} to wait`, WAIT_MS, async () => (await watchers()) > 0 || undefined)
    await target.repair()
    connections.close()
    await eventually(`${call} to release its watchers and keys`, WAIT_MS, async () => {
      return ((await watchers()) === 0 && (await keys()) === firstKeys) || undefined
    })
  }
  await target.checkAndStop()
})
