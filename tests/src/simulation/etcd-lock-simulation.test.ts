/**
 * `Etcd` locks on simulated clusters with faults. Invariant: when a client acquires the lock, the signals of all
 * earlier holders have been aborted. All clients share one process and one clock, so no overlap can go unobserved.
 */
import { test } from 'node:test'
import { Etcd, EtcdError, type Lock, TransportClient } from '@etcd-ts/client'
import { HistoryError, seeds, underSeed } from '@etcd-ts/testkit'
import { SimCluster } from './sim-cluster.ts'
import { disturb } from './troubles.ts'
import { ClusterTransport } from './lock-simulation-run.ts'

const CONTENDERS = 4
const DISTURBANCE_MS = 15_000
const tried = seeds({ ci: 3, local: 1 })

/** @returns how often the lock was taken */
async function survive(seed: number): Promise<number> {
  const cluster = new SimCluster(seed, { members: 3 })
  const random = cluster.random.fork()
  const locks: Lock[] = []
  let isOver = false

  const hold = async (etcd: Etcd): Promise<void> => {
    const lock = await etcd.lock('lock', { ttl: 2 })
    for (const { revision, signal } of locks) {
      if (!signal.aborted) throw new HistoryError(`${revision} and ${lock.revision} have the lock`)
    }
    locks.push(lock)
    try {
      for (let writes = random.between(1, 4); writes > 0 && !lock.signal.aborted; writes--) {
        await etcd.put('guarded', String(lock.revision), { holding: lock })
        await cluster.clock.sleep(random.below(200))
      }
    } finally {
      await lock.unlock()
    }
  }
  const contend = async (): Promise<void> => {
    const transport = new ClusterTransport(cluster, random)
    const etcd = new Etcd(new TransportClient({ transport, clock: cluster.clock, chance: random }))
    while (!isOver) {
      // A call may fail in the trouble; that two have the lock may not happen.
      await hold(etcd).catch((error: unknown) => {
        if (!(error instanceof EtcdError)) throw error
        return cluster.clock.sleep(100)
      })
    }
    await etcd.close()
  }

  cluster.found()
  await cluster.until('a cluster', () => cluster.isOne())
  const contenders = Promise.all(Array.from({ length: CONTENDERS }, contend))
  await Promise.race([contenders, disturb(cluster, DISTURBANCE_MS)])
  await cluster.rejoin()
  const before = locks.length
  await cluster.until('a lock after the trouble', () => locks.length > before)
  isOver = true
  await cluster.settle('the end of all contenders', contenders)
  return locks.length
}

void test(`a lock of ${tried.length} clusters in trouble is never believed to be held by two`, async (t) => {
  let count = 0
  for (const seed of tried) count += await underSeed(seed, () => survive(seed))
  t.diagnostic(`${count} locks`)
})
