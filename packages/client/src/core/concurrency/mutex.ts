import type { etcdserverpb } from '@etcd-ts/api'
import type { CallOptions } from '../caller.ts'
import { Contender, isCreatedAt, type QueuePosition } from './contender.ts'
import { contend, limitsShape, type Session } from './session.ts'

const NOTHING = new Uint8Array()
const LOCK = limitsShape('Mutex.lock')
const TRY_LOCK = limitsShape('Mutex.tryLock')
const UNLOCK = limitsShape('Mutex.unlock')

/**
 * A distributed lock that is granted to sessions in request order. Two mutexes with the same session and name are the
 * same lock.
 *
 * A session can expire while its owner still believes that it holds the lock, so protected work needs fencing. In
 * etcd, add `isOwner()` to the compares of a transaction. For other resources, use `createRevision` as a fencing
 * token: it increases with each holder, and the resource rejects tokens lower than the highest that it has seen.
 *
 * As in etcd's Go client, the key is not watched. For a signal that aborts when it is deleted, use `Store.lock`.
 */
export class Mutex {
  readonly #session: Session
  readonly #contender: Contender
  #held: QueuePosition | undefined

  constructor(session: Session, name: Uint8Array) {
    this.#session = session
    this.#contender = new Contender(session.client, name, session.leaseId)
  }

  /** The session's key in the lock's queue: `NAME/LEASE`. */
  get key(): Uint8Array {
    return this.#contender.key
  }

  /** The key's create revision, usable as a fencing token; undefined unless the lock is held. */
  get createRevision(): number | undefined {
    return this.#held?.createRevision
  }

  /** The header of the response that granted the lock. Its revision also increases with each holder. */
  get header(): etcdserverpb.ResponseHeader | undefined {
    return this.#held?.header
  }

  /**
   * Returns a transaction compare that holds while this session owns the lock.
   *
   * @throws Error if the lock has not been acquired
   */
  isOwner(): etcdserverpb.CompareInit {
    if (this.#held === undefined) throw new Error('the mutex is not locked')
    return isCreatedAt(this.key, BigInt(this.#held.createRevision))
  }

  /**
   * Waits for the lock. On failure, the session leaves the queue.
   *
   * @throws ApiError `sessionExpired` if the session is lost, or if its key turns out to be deleted when its turn
   *   comes; `contextCanceled` if `signal` aborts; `contextDeadlineExceeded` on timeout; or the error of a request
   */
  async lock(options: Pick<CallOptions, 'signal' | 'timeoutMs'> = {}): Promise<void> {
    LOCK.check(options)
    const wait = async (signal: AbortSignal): Promise<QueuePosition> => {
      const position = await this.#contender.enter(NOTHING, signal)
      if (position.isFirst) return position
      return { ...position, header: await this.#contender.waitForTurn(position, signal) }
    }
    this.#held = undefined
    this.#held = await contend(this.#session, this.#contender, wait, options)
  }

  /**
   * Acquires the lock unless another session holds it.
   *
   * @returns whether it was acquired
   * @throws the same errors as `lock`
   */
  async tryLock(options: Pick<CallOptions, 'signal' | 'timeoutMs'> = {}): Promise<boolean> {
    TRY_LOCK.check(options)
    const enter = (signal: AbortSignal) => this.#contender.enter(NOTHING, signal)
    this.#held = undefined
    const position = await contend(this.#session, this.#contender, enter, options)
    if (position.isFirst) this.#held = position
    else await this.#contender.leave()
    return position.isFirst
  }

  /** Releases the lock. */
  async unlock(options?: Pick<CallOptions, 'signal' | 'timeoutMs'>): Promise<void> {
    UNLOCK.check(options)
    await this.#contender.leave(options)
    this.#held = undefined
  }
}
