/** Clients that contend for one lock. */
import { type Client, Etcd, EtcdError, type Lock } from '@etcd-ts/client'
import { HistoryError } from '@etcd-ts/testkit'
import { TTL_SECONDS } from './leases.ts'
import { LIMITS } from './requests.ts'
import { type Run, pause } from './run.ts'

/** No outage can cost a holder its lock in this time. A client gives up a lock somewhat before the TTL has passed. */
const SAFE_MS = (1000 * TTL_SECONDS) / 2

/** Sees all holders of a lock, which it can because they share a process. */
export class LockWitness {
  acquisitions = 0
  /** The signal of the current holder, which aborts if it loses the lock. */
  #holder: AbortSignal | undefined
  #fencingToken = 0

  /**
   * @param askedMs when the lock was requested, by `performance.now()`
   * @throws HistoryError if the lock has another holder, its fencing token has not grown, or it is lost too early
   */
  async hold(
    { revision, signal }: Pick<Lock, 'revision' | 'signal'>,
    askedMs: number,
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
    if (signal.aborted && performance.now() - askedMs < SAFE_MS)
      throw new HistoryError(`the lock ${revision} was lost within its TTL`, { cause: signal.reason })
    if (this.#holder === signal) this.#holder = undefined
  }
}

export async function contend(run: Run, client: Client, witness: LockWitness): Promise<void> {
  const { history, requests, random, stop } = run
  const etcd = new Etcd(client)
  const key = '/locked'
  const noteOutage = (error: unknown): undefined => {
    requests.noteOutage(error)
  }
  while (!stop.aborted) {
    const askedMs = performance.now()
    // Not counted as a request, because its latency is the wait for the other holders.
    const lock = await etcd.lock('/locks/one', { ttl: TTL_SECONDS }).catch(noteOutage)
    if (lock === undefined) continue
    await witness.hold(lock, askedMs, async () => {
      const { floor } = history
      const value = Buffer.from(`${lock.revision}`)
      const put = await requests
        .send(() => etcd.put(key, value, { holding: lock, ...LIMITS }))
        .catch((error: unknown): undefined => {
          // A holder must know that it has lost the lock before the cluster rejects its writes.
          if (!(error instanceof EtcdError && error.reason === 'lost' && lock.signal.aborted)) throw error
        })
      if (put !== undefined) history.wrote({ key, value, floor, revision: put.revision })
      await pause(random.below(1_000), stop)
    })
    if (lock.signal.aborted) requests.noteFailure('the lock was lost')
    await lock.unlock().catch(noteOutage)
  }
}
