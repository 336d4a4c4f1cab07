import assert from 'node:assert/strict'
import test from 'node:test'
import { SimClock } from '@etcd-ts/platform'
import { silentLogger } from '../../common/log/index.ts'
import { failingBarrier } from '../../common/log/testing/failing-barrier.ts'
import type { PeerHttp } from '../../consensus/membership/peer-http.ts'
import { createMetrics } from '../../common/metrics/index.ts'
import { PeerAddresses } from './peer-address.ts'
import { Prober } from './probing.ts'

for (const { name, requestMs, responseMs, aheadMs } of [
  { name: 'a request that is served late is no clock drift', requestMs: 4000, responseMs: 1, aheadMs: 0 },
  { name: 'a response that is read late is no clock drift', requestMs: 1, responseMs: 4000, aheadMs: 0 },
  { name: 'a clock that is ahead is reported', requestMs: 20, responseMs: 20, aheadMs: 1100 },
  { name: 'a clock that is behind is reported', requestMs: 20, responseMs: 20, aheadMs: -1100 },
])
  void test(name, async () => {
    const clock = new SimClock()
    const warnings: string[] = []
    const http: PeerHttp = {
      request: async () => {
        await clock.sleep(requestMs)
        const body = Buffer.from(JSON.stringify({ OK: true, Now: new Date(clock.wallMs() + aheadMs) }))
        await clock.sleep(responseMs)
        return { status: 200, headers: {}, body }
      },
    }
    const prober = new Prober({
      id: '2',
      addresses: new PeerAddresses(['http://peer.test:2380']),
      http,
      barrier: failingBarrier,
      clock,
      logger: { ...silentLogger, warn: (message) => void warnings.push(message) },
      metrics: createMetrics().network.peer('2'),
    })
    await clock.advance(20_000)
    prober.stop()
    assert.deepEqual(warnings, aheadMs === 0 ? [] : ['prober found high clock drift'])
  })
