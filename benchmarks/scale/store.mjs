// A store with much data or many keys. One member is filled and the second joins, which takes half the time of
// filling both.
import { randomBytes } from 'node:crypto'
import { fill } from '../fill.mjs'
import { backUpAndRestore, compact, defragment, joinMember, restart } from './maintenance.mjs'
import { newCluster } from './product.mjs'
import { step } from './step.mjs'

/**
 * The fill consists of few, large entries. By default, all of them would stay in the WAL, and 5,000 in etcd's memory,
 * and a new member would get the log instead of a snapshot.
 */
export const SHORT_LOG = ['--snapshot-count=400', '--snapshot-catchup-entries=100']

export async function measureKeys(product, { keys, valueBytes, perTxn }) {
  const value = randomBytes(valueBytes)
  const options = { makeValue: () => value, perTxn, inFlight: 4 }
  const cluster = newCluster(product, 1, SHORT_LOG)
  await cluster.start()
  await step('fill', cluster, () => fill(cluster, 'scale/', keys, options))
  await restart(cluster)
  await joinMember(product, cluster, SHORT_LOG)
  await step('overwriting a tenth', cluster, () => fill(cluster, 'scale/', Math.ceil(keys / 10), options))
  await compact(cluster)
  await defragment(cluster)
  await backUpAndRestore(product, cluster)
}
