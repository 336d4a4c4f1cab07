// A member whose database is evicted from the page cache.
import { test } from 'node:test'
import { ServerProcess } from '@etcd-ts/testkit'
import { readColdValues, skipWithoutEviction } from '../common/cold-read.ts'
import { skipUnlessOurs } from '../crash/written-server.ts'
import { CALM, Operator } from '../ctl/operator.ts'

void test(
  'a cold list shows in the metric, but is no finding',
  { skip: skipUnlessOurs || skipWithoutEviction },
  async (t) => {
    const server = await ServerProcess.start(t, { flags: CALM })
    await readColdValues(t, server)
    await new Operator([`--endpoints=${server.endpoint}`]).isHealthy()
  },
)
