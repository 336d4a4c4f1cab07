import type { etcdserverpb } from '@etcd-ts/api'
import type { CallOptions } from '../caller.ts'
import { Contender, isCreatedAt } from './contender.ts'
import type { Session } from './session.ts'

type Options = Pick<CallOptions, 'signal'>

interface Held {
  readonly createRevision: number
  readonly header: etcdserverpb.ResponseHeader
}

const NOTHING = new Uint8Array()

/**
 * A lock that one session at a time holds, in the order in which sessions asked for it. Mutexes of one session with
 * the same name are the same lock.
 *
 * A session may be lost while its owner still believes that it holds the lock. Guard whatever two holders must not do
 * at once: in etcd, by a transaction with `isOwner()` among its compares; elsewhere, by `createRevision` as a fencing
 * token, which grows from holder to holder. The guarded resource then refuses a token that is smaller than one it has
 * seen.
 */
export class Mutex {
  readonly #session: Session
  readonly #contender: Contender
  #held: Held | undefined

  constructor(session: Session, name: Uint8Array) {
    this.#session = session
    this.#contender = new Contender(session.client, name, session.leaseId)
  }

  /** The session's key: NAME/LEASE. */
  get key(): Uint8Array {
    return this.#contender.key
  }

  /** Create revision of the key; undefined while the lock is not held. */
  get createRevision(): number | undefined {
    return this.#held?.createRevision
  }

  /** The header of the answer that gave us the lock. Its revision grows from holder to holder, too. */
  get header(): etcdserverpb.ResponseHeader | undefined {
    return this.#held?.header
  }

  /**
   * A compare for transactions that is true as long as we hold the lock.
   *
   * @throws Error when neither `lock` nor `tryLock` has got it
   */
  isOwner(): etcdserverpb.CompareInit {
    if (this.#held === undefined) throw new Error('the mutex is not locked')
    return isCreatedAt(this.key, BigInt(this.#held.createRevision))
  }

  /**
   * Waits for the lock. If that fails, the session leaves the queue.
   *
   * @throws ApiError `sessionExpired` when the session is lost, `contextCanceled` when `signal` aborts; whatever a
   * call throws
   */
  async lock({ signal }: Options = {}): Promise<void> {
    const wait = async (signal: AbortSignal): Promise<Held> => {
      const position = await this.#contender.enter(NOTHING, signal)
      if (position.isFirst) return position
      return { ...position, header: await this.#contender.waitForTurn(position, signal) }
    }
    this.#held = undefined
    this.#held = await this.#session
      .run(wait, signal)
      .catch((error: unknown) => this.#contender.giveUp(error))
  }

  /**
   * Gets the lock unless another session has it.
   *
   * @returns whether it has got it
   * @throws as `lock` does
   */
  async tryLock({ signal }: Options = {}): Promise<boolean> {
    const enter = (signal: AbortSignal) => this.#contender.enter(NOTHING, signal)
    this.#held = undefined
    const position = await this.#session
      .run(enter, signal)
      .catch((error: unknown) => this.#contender.giveUp(error))
    if (position.isFirst) this.#held = position
    else await this.#contender.leave()
    return position.isFirst
  }

  /** Releases the lock. */
  async unlock(options?: Pick<CallOptions, 'signal' | 'timeoutMs'>): Promise<void> {
    await this.#contender.leave(options)
    this.#held = undefined
  }
}
