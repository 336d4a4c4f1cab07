/** Clients that contend for one lock. */
import { type Client, Etcd, EtcdError, type Lock } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import { TTL_SECONDS } from './leases.ts'
import { LIMITS, isOutage } from './requests.ts'
import { type Run, pause } from './run.ts'

/** Sees all holders of a lock, which it can because they share a process. */
export class LockWitness {
  acquisitions = 0
  /** The signal of the current holder, which aborts if it loses the lock. */
  #holder: AbortSignal | undefined
  #fencingToken = 0

  /** @throws HistoryError if the lock has another holder, or its fencing token has not grown */
  async hold(
    { revision, signal }: Pick<Lock, 'revision' | 'signal'>,
    work: () => Promise<unknown>,
  ): Promise<void> {
    if (this.#holder?.aborted === false)
      throw new HistoryError(`the lock has two holders: ${this.#fencingToken} and ${revision}`)
    if (revision <= this.#fencingToken) {
      throw new HistoryError(`the fencing token ${revision} follows ${this.#fencingToken}`)
    }
    this.acquisitions++
    this.#fencingToken = revision
    this.#holder = signal
    await work()
    if (this.#holder === signal) this.#holder = undefined
  }
}

export async function contend(run: Run, client: Client, witness: LockWitness): Promise<void> {
  const { history, requests, random, stop } = run
  const etcd = new Etcd(client)
  const key = '/locked'
  while (!stop.aborted) {
    // Not counted as a request, because its latency is the wait for the other holders.
    const lock = await etcd.lock('/locks/one', { ttl: TTL_SECONDS }).catch(ignoreOutage)
    if (lock === undefined) continue
    await witness.hold(lock, async () => {
      const { floor } = history
      const value = Buffer.from(`${lock.revision}`)
      const put = await requests
        .send(() => etcd.put(key, value, { holding: lock, ...LIMITS }))
        .catch((error: unknown): undefined => {
          // A holder must know that it has lost the lock before the cluster rejects its writes.
          if (!(error instanceof EtcdError && error.reason === 'lost' && lock.signal.aborted)) throw error
          requests.noteFailure('the lock was lost')
        })
      if (put !== undefined) history.wrote({ key, value, floor, revision: put.revision })
      await pause(random.below(1_000), stop)
    })
    await lock.unlock().catch(ignoreOutage)
  }
}

function ignoreOutage(error: unknown): undefined {
  if (!isOutage(error)) throw error
  return undefined
}
