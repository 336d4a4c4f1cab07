// Seeded faults in the database of a real member. CI=true ETCD_TS_SCALE=20 makes a thousand of each kind of run.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { count, firstSeed, tier, underSeed } from '@etcd-ts/testkit'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { faultsAlone, faultsInCluster } from './campaign.ts'

const faults = count({ ci: 10, local: 10, long: 50 })
const skip = skipUnlessOurs

void test(
  `one of three members outlives ${faults} faults in its database (seed ${firstSeed})`,
  { skip, ...tier('long') },
  (t) =>
    underSeed(firstSeed, async () => {
      const tally = await faultsInCluster(t, firstSeed, faults)
      t.diagnostic(JSON.stringify(tally))
      assert.deepEqual([...tally.wrongAnswers, ...tally.needOperator], [])
      assert.ok(tally.detected > 0)
    }),
)

void test(
  `a single member gives no wrong answer after ${faults} faults in its database (seed ${firstSeed})`,
  { skip },
  (t) =>
    underSeed(firstSeed, async () => {
      const tally = await faultsAlone(t, firstSeed, faults)
      t.diagnostic(JSON.stringify(tally))
      assert.deepEqual(tally.wrongAnswers, [])
      assert.ok(tally.detected > 0)
    }),
)
