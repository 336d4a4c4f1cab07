import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Client } from '@etcd-ts/client'
import { SeededRandom, ServerProcess, eventually, freeAfter } from '@etcd-ts/testkit'
import { SOON_MS } from '../common/cluster-faults.ts'
import { History } from './history.ts'
import { checkGone, holdLease } from './leases.ts'
import { Requests } from './requests.ts'
import type { Run } from './run.ts'

void test('a key that stays too long fails, and so does a lease that is lost while it is renewed', async (t) => {
  const server = await ServerProcess.create(t)
  await server.start()
  const client = Client.create({ endpoints: [server.endpoint] })
  freeAfter(t, () => client.close())
  const stop = new AbortController()
  freeAfter(t, () => stop.abort())
  const run: Run = {
    connect: () => client,
    disconnect: () => undefined,
    history: new History(),
    requests: new Requests(),
    random: new SeededRandom(1),
    stop: stop.signal,
  }

  const holding = holdLease(run, client, '/held', SOON_MS)
  const { lease } = await eventually('the key', SOON_MS, async () => {
    const { kvs } = await client.kv.range({ key: Buffer.from('/held') })
    return kvs[0]
  })
  await assert.rejects(checkGone(run, client, '/held'), /outlived its lease/)

  await client.lease.revoke({ ID: lease })
  stop.abort()
  await assert.rejects(holding, /lost while it was renewed/)
})
