/**
 * How locks and elections are won: in the queue that etcd's own clients and `etcdctl lock` and `elect` stand in, too. Everybody in
 * it has a key NAME/LEASE that ends with its lease, and the oldest key wins.
 */
import { Contender, type QueuePosition } from '../concurrency/contender.ts'
import { withAnySignal } from '../async.ts'
import type { Calls, Limits } from './calls.ts'
import { EtcdError } from './errors.ts'
import { Lease } from './lease.ts'
import type { Claim } from './txn-types.ts'

/** Of calls that wait for their turn. */
export interface AcquireOptions extends Limits {
  /** Seconds until others go on when this process has died. Default: 10. */
  readonly ttl?: number | undefined
  /**
   * Milliseconds to wait for the turn. Default: as long as it takes, though a member has to be reached within the client's
   * `timeoutMs`.
   */
  readonly timeoutMs?: number | undefined
}

/** A place at the head of the queue, held by a lease of its own. */
export interface Acquired extends Claim {
  readonly lease: Lease
}

const TTL_SECONDS = 10
/** To leave the queue on the way out of a failure. */
const LEAVE_TIMEOUT_MS = 5_000

/**
 * Stands in the queue until it is our turn; when the lease is lost meanwhile, once more with another one.
 *
 * @param options default of `timeoutMs`: none
 * @param waits whether to wait for those in front
 * @returns undefined when there is somebody in front, and we do not wait
 * @throws EtcdError
 */
export function acquire(
  calls: Calls,
  name: Uint8Array,
  value: Uint8Array,
  options: AcquireOptions,
  waits: boolean,
): Promise<Acquired | undefined> {
  return calls.waiting(options, async (signal) => {
    for (let { timeoutMs } = options; ; timeoutMs = Infinity) {
      const lease = await Lease.grant(calls, options.ttl ?? TTL_SECONDS, { signal, timeoutMs })
      const contender = new Contender(calls.core, name, lease.id)
      try {
        const position = await withAnySignal([signal, lease.signal], (signal) => {
          return enqueue(calls, contender, value, waits, signal)
        })
        if (!waits && !position.isFirst) {
          await lease.revoke({ signal })
          return undefined
        }
        if (!lease.signal.aborted)
          return { lease, claim: { key: contender.key, created: position.createRevision } }
      } catch (error) {
        const isKeyGone = error instanceof EtcdError && error.reason === 'sessionExpired'
        const isLost = isKeyGone || lease.signal.aborted
        // Where this fails the place in the queue ends with the lease.
        lease.revoke({ timeoutMs: LEAVE_TIMEOUT_MS }).catch(() => undefined)
        if (signal.aborted || !isLost) throw error
      }
    }
  })
}

async function enqueue(
  calls: Calls,
  contender: Contender,
  value: Uint8Array,
  waits: boolean,
  signal: AbortSignal,
): Promise<QueuePosition> {
  const limits = { signal, timeoutMs: Infinity }
  const position = await calls.repeatable(limits, ({ retry }) => contender.enter(value, signal, retry))
  if (waits && !position.isFirst)
    await calls.repeatable(limits, ({ retry }) => contender.waitForTurn(position, signal, retry))
  return position
}
