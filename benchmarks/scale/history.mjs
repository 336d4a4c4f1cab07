// @ts-check
// What hashing and compacting cost when little of a store has changed.
import { randomBytes } from 'node:crypto'
import { etcdserverpb } from '@etcd-ts/api'
import { fill } from '../fill.mjs'
import { call, statusOf } from '../servers.mjs'
import { newCluster } from './product.mjs'
import { step } from './step.mjs'
import { SHORT_LOG } from './store.mjs'

const { KVService, MaintenanceService } = etcdserverpb
export const VALUE_BYTES = 6000
const OVERWRITES_MAX = 10_000
/** The fraction of a core below which the previous step's work counts as finished. */
export const IDLE_LOAD = 0.05

/**
 * @param {{ name: string, command: string }} product
 * @param {number} keys
 */
export async function measureHistory(product, keys) {
  const value = randomBytes(VALUE_BYTES)
  const options = { makeValue: () => value, inFlight: 4 }
  const overwrites = Math.min(OVERWRITES_MAX, Math.ceil(keys / 10))
  const rows = overwrites.toLocaleString('en-US')
  const cluster = newCluster(product, 1, SHORT_LOG)
  /**
   * Small requests, or the rest of the previous step, could cost more CPU time than a short step.
   *
   * @type {(name: string, work: () => Promise<unknown>) => Promise<void>}
   */
  const quietStep = async (name, work) => {
    await cluster.calm(IDLE_LOAD)
    await step(name, undefined, work)
  }
  const hash = () => call(cluster, MaintenanceService.HashKV)
  const compact = async () => {
    const revision = BigInt((await statusOf(cluster)).header.revision)
    await call(cluster, KVService.Compact, { revision, physical: true })
  }
  await cluster.start()
  await quietStep('fill', () => fill(cluster, 'scale/', keys, options))
  // Before any compaction, because a member remembers the hash of a compaction's revision.
  await quietStep('first HashKV', hash)
  await quietStep('second HashKV', hash)
  await quietStep('first compaction, which removes nothing', compact)
  await quietStep(`overwriting ${rows} evenly spread keys`, () =>
    fill(cluster, 'scale/', overwrites, { ...options, stride: keys / overwrites }),
  )
  await quietStep(`compaction that removes ${rows} rows`, compact)
}
