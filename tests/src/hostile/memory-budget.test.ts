// One budget bounds what all clients together make a member hold (docs/operations/sizing.md).
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { etcdserverpb } from '@etcd-ts/api'
import { count, eventually, freeAfter, skipWithout } from '@etcd-ts/testkit'
import { MEBIBYTE, memoryBytes } from '../common/process-memory.ts'
import { scrape } from './gauges.ts'
import { Connections, firstBytesOfMessages, holders, script } from './holders.ts'
import { LEASE_ID } from './messages.ts'
import { Target } from './target.ts'

const BUDGET_BYTES = 32 * MEBIBYTE
/** Garbage that has not been collected yet, the young generation, and what the allocator keeps. */
const OVERHEAD_BYTES = 224 * MEBIBYTE
/** Without a budget, the holders together get more than the bound. */
const SHARE = 0.25
const SAMPLE_MS = 20
/** So little that the budget ranks the connection by its idle time instead of its size. */
const SMALL_HOLDER_BYTES = 40_000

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
      // Beside the others, this one is often evicted before it holds much.
      await firstBytesOfMessages(connections, 2 * SHARE)
      connections.close()
    }
    clearInterval(sampler)

    const grownBytes = peakBytes - firstBytes
    assert.ok(
      grownBytes < BUDGET_BYTES + OVERHEAD_BYTES,
      `memory grew by ${Math.round(grownBytes / MEBIBYTE)} MiB`,
    )
    await answered()
    const evictions = async (): Promise<number> =>
      (await scrape(target.metricsPage)).sum('etcd_ts_client_memory_evictions_total')
    assert.ok((await evictions()) > 0, 'the budget was never exceeded')

    // Between two renewals, the renewing connection is the idlest. Small holders must not displace it.
    await eventually('the holders to leave', 60_000, async () => {
      const heldBytes = (await scrape(target.metricsPage)).sum('etcd_ts_client_memory_bytes')
      return heldBytes < MEBIBYTE || undefined
    })
    const before = await evictions()
    const { head } = script('HTTP/1.1', '/v3/kv/put', [Buffer.alloc(0)], 'a'.repeat(SMALL_HOLDER_BYTES))
    for (let bytes = 0; bytes < BUDGET_BYTES; bytes += SMALL_HOLDER_BYTES)
      connections.socket().write(head.subarray(0, -4))
    await eventually('an eviction', 60_000, async () => (await evictions()) > before || undefined)
    connections.close()
    renew()
    await answered()
    assert.ok(
      ttls.every((ttl) => ttl > 0n),
      'the lease was lost',
    )
    renewals.cancel()
    const metrics = await scrape(target.metricsPage)
    assert.equal(metrics.sum('etcd_ts_client_memory_limit_bytes'), BUDGET_BYTES)
    await target.checkAndStop()
  },
)
