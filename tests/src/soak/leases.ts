/** Leases that are renewed for a while, and then revoked or abandoned. */
import { type Client, LeaseExpiredError } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import { get } from './objects.ts'
import { LIMITS } from './requests.ts'
import { type Run, pause, times } from './run.ts'

/** Longer than a failover, so that renewals rarely fail. */
export const TTL_SECONDS = 20
/** Several TTLs, because each new leader restarts them. */
const EXPIRY_MS = 120_000

export function holdLeases(run: Run, client: Client, prefix: string): Promise<void> {
  return times(25, async (i) => {
    // Each lease has its own key, so that a put whose outcome is unknown cannot disturb the next lease.
    for (let round = 0; !run.stop.aborted; round++) {
      const key = `${prefix}${i}-${round}`
      const id = await holdLease(run, client, key, run.random.between(1_000, 3_000 * TTL_SECONDS))
      if (id === undefined || run.stop.aborted) continue
      if (run.random.chance(0.8)) await revoke(run, client, key, id)
      else if (await pause(EXPIRY_MS, run.stop)) await checkGone(run, client, key)
    }
  })
}

/**
 * Attaches a key to a new lease, and renews the lease for `holdMs` or until the run stops.
 * @returns the lease, or undefined after an outage
 * @throws HistoryError if the lease or the key has ended within the TTL of a renewal
 */
export async function holdLease(
  run: Run,
  client: Client,
  key: string,
  holdMs: number,
): Promise<bigint | undefined> {
  const { history, requests } = run
  // Without this, the client could not tell that the lease has expired before its first renewal.
  const granted = { ttlSeconds: BigInt(TTL_SECONDS), askedMs: performance.now() }
  const lease = (await requests.send(() => client.lease.grant({ TTL: granted.ttlSeconds }, LIMITS)))?.ID
  if (lease === undefined) return undefined
  const kept = client.lease.keepAlive(lease, { granted })
  try {
    const { floor } = history
    const value = Buffer.from('held')
    const put = await requests.send(() => client.kv.put({ key: Buffer.from(key), value, lease }, LIMITS))
    if (put === undefined) return undefined
    history.wrote({ key, value, lease, floor, revision: put.header!.revision })
    await pause(holdMs, run.stop)
    const kvs = await get(run, client, key)
    if (kept.lost.reason instanceof LeaseExpiredError) {
      requests.noteFailure('a lease could not be renewed in time')
      return undefined
    }
    if (kept.lost.aborted || kvs?.length === 0) {
      throw new HistoryError(`the lease of ${key} was lost while it was renewed`, { cause: kept.lost.reason })
    }
    return lease
  } finally {
    kept.stop()
  }
}

async function revoke(run: Run, client: Client, key: string, id: bigint): Promise<void> {
  const response = await run.requests.send(() =>
    client.lease.revoke({ ID: id }, LIMITS).catch((error: Error & { reason?: string }) => {
      // The client retries, and the first attempt may have been applied.
      if (error.reason !== 'leaseNotFound') throw error
      return true
    }),
  )
  if (response !== undefined) await checkGone(run, client, key)
}

/** @throws HistoryError if the key of a lease that was revoked or abandoned still exists */
export async function checkGone(run: Run, client: Client, key: string): Promise<void> {
  if ((await get(run, client, key))?.length === 1) throw new HistoryError(`${key} has outlived its lease`)
}
