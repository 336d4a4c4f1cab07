import { ApiError, compareBytes, type etcdserverpb, type v3electionpb } from '@etcd-ts/api'
import type { CallOptions } from '../caller.ts'
import type { TransportClient } from '../transport-client.ts'
import { Contender, isCreatedAt, type QueuePosition } from './contender.ts'
import type { Session } from './session.ts'

type Options = Pick<CallOptions, 'signal'>

/** The key that a leader holds, with its create revision, `rev`, and its lease. */
export type LeaderKey = Pick<v3electionpb.LeaderKey, 'key' | 'rev' | 'lease'>

/** Replaces a leader's proposal. @throws ApiError `electionNotLeader` when the key is gone; whatever a call throws */
export async function proclaim(
  client: TransportClient,
  { key, rev, lease }: LeaderKey,
  value: Uint8Array,
  options?: CallOptions,
): Promise<etcdserverpb.ResponseHeader> {
  const put = { key, value, lease }
  const { header, succeeded } = await client.kv.txn(
    { compare: [isCreatedAt(key, rev)], success: [{ request: { case: 'requestPut', value: put } }] },
    options,
  )
  if (!succeeded) throw new ApiError('electionNotLeader')
  return header!
}

/** Deletes a leader's key, unless it is gone. */
export async function resign(
  client: TransportClient,
  { key, rev }: Omit<LeaderKey, 'lease'>,
  options?: CallOptions,
): Promise<etcdserverpb.ResponseHeader> {
  const { header } = await client.kv.txn(
    {
      compare: [isCreatedAt(key, rev)],
      success: [{ request: { case: 'requestDeleteRange', value: { key } } }],
    },
    options,
  )
  return header!
}

/**
 * An election among sessions, which lead one after the other in the order of their candidacies. A leader may be
 * replaced before it knows: see `Mutex` for how to guard whatever two leaders must not do at once.
 */
export class Election {
  readonly #session: Session
  readonly #contender: Contender
  #position: QueuePosition | undefined

  constructor(session: Session, name: Uint8Array) {
    this.#session = session
    this.#contender = new Contender(session.client, name, session.leaseId)
  }

  /** The session's key: NAME/LEASE. */
  get key(): Uint8Array {
    return this.#contender.key
  }

  /** Create revision of the key, undefined when not elected. It grows from leader to leader. */
  get createRevision(): number | undefined {
    return this.#position?.createRevision
  }

  /** The header of the answer to the candidacy. */
  get header(): etcdserverpb.ResponseHeader | undefined {
    return this.#position?.header
  }

  /**
   * Becomes a candidate, with `value` as the proposal, and waits until elected. If that fails, the session is no
   * candidate any more.
   *
   * @throws ApiError `sessionExpired` when the session is lost, `contextCanceled` when `signal` aborts; whatever a
   * call throws
   */
  async campaign(value: Uint8Array, { signal }: Options = {}): Promise<void> {
    const enqueue = async (signal: AbortSignal): Promise<QueuePosition> => {
      const position = await this.#contender.enter(value, signal)
      if (compareBytes(position.value, value) !== 0)
        await proclaim(this.#session.client, this.#leaderKey(position), value, { signal })
      if (!position.isFirst) await this.#contender.waitForTurn(position, signal)
      return position
    }
    this.#position = undefined
    this.#position = await this.#session
      .run(enqueue, signal)
      .catch((error: unknown) => this.#contender.giveUp(error))
  }

  /**
   * Replaces the leader's proposal.
   *
   * @throws ApiError `electionNotLeader` when not elected, or not any more
   */
  async proclaim(value: Uint8Array, options?: Pick<CallOptions, 'signal' | 'timeoutMs'>): Promise<void> {
    if (this.#position === undefined) throw new ApiError('electionNotLeader')
    try {
      await proclaim(this.#session.client, this.#leaderKey(this.#position), value, options)
    } catch (error) {
      if (error instanceof ApiError && error.reason === 'electionNotLeader') this.#position = undefined
      throw error
    }
  }

  /** Gives up the leadership. Does nothing when not elected, or not any more. */
  async resign(options?: Pick<CallOptions, 'signal' | 'timeoutMs'>): Promise<void> {
    if (this.#position === undefined) return
    await resign(this.#session.client, this.#leaderKey(this.#position), options)
    this.#position = undefined
  }

  #leaderKey({ createRevision }: QueuePosition): LeaderKey {
    return { key: this.key, rev: BigInt(createRevision), lease: this.#session.leaseId }
  }
}
