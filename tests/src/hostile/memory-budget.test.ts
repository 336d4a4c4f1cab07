// One budget bounds what all clients together make a member hold (docs/operations/sizing.md).
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { count, eventually, freeAfter, skipWithout } from '@etcd-ts/testkit'
import { MEBIBYTE, memoryBytes } from '../common/process-memory.ts'
import { scrape } from './gauges.ts'
import { Connections, holders } from './holders.ts'
import { LEASE_ID } from './messages.ts'
import { Target } from './target.ts'

const BUDGET_BYTES = 32 * MEBIBYTE
/** Garbage that has not been collected yet, the young generation, and what the allocator keeps. */
const OVERHEAD_BYTES = 224 * MEBIBYTE
/** Without a budget, the holders together get more than twice the bound. */
const SHARE = 0.25
const SAMPLE_MS = 20

const skip = skipWithout(memoryBytes(process.pid, 'anonymous'), '/proc')

void test(
  'memory stays bounded and a lease is renewed while all holders are at work',
  { skip },
  async (t) => {
    const target = await Target.start(t, { flags: [`--max-client-memory-bytes=${BUDGET_BYTES}`] })
    const { admin, server, addresses } = target
    await target.recordGauges()

    const ttls: bigint[] = []
    const renewals = admin.open(etcdserverpb.LeaseService.LeaseKeepAlive, ({ TTL }) => ttls.push(TTL))
    let sent = 0
    const renew = (): void => {
      renewals.send({ ID: LEASE_ID })
      sent++
    }
    const answered = (): Promise<true> =>
      eventually('all renewals', 60_000, async () => ttls.length === sent || undefined)
    renew()
    await answered()

    const anonymousBytes = (): number => memoryBytes(server.pid, 'anonymous')!
    const firstBytes = anonymousBytes()
    let peakBytes = firstBytes
    const sampler = setInterval(() => {
      if (server.running) peakBytes = Math.max(peakBytes, anonymousBytes())
      renew()
    }, SAMPLE_MS)
    const connections = new Connections(addresses.client.port)
    freeAfter(t, () => {
      clearInterval(sampler)
      connections.close()
    })
    for (let round = count({ ci: 1, local: 1 }); round > 0; round--) {
      await Promise.all(Object.values(holders).map((hold) => hold(connections, SHARE)))
      connections.close()
    }
    clearInterval(sampler)

    const grownBytes = peakBytes - firstBytes
    assert.ok(
      grownBytes < BUDGET_BYTES + OVERHEAD_BYTES,
      `memory grew by ${Math.round(grownBytes / MEBIBYTE)} MiB`,
    )
    await answered()
    assert.ok(
      ttls.every((ttl) => ttl > 0n),
      'the lease was lost',
    )
    renewals.cancel()
    const metrics = await scrape(target.metricsPage)
    assert.equal(metrics.sum('etcd_ts_client_memory_limit_bytes'), BUDGET_BYTES)
    assert.ok(metrics.sum('etcd_ts_client_memory_evictions_total') > 0, 'the budget was never exceeded')
    await target.checkAndStop()
  },
)
