import { ApiError, compareBytes, type etcdserverpb, type v3electionpb } from '@etcd-ts/api'
import type { CallOptions } from '../caller.ts'
import type { TransportClient } from '../transport-client.ts'
import { Contender, isCreatedAt, type QueuePosition } from './contender.ts'
import { contend, limitsShape, type Session } from './session.ts'

const CAMPAIGN = limitsShape('Election.campaign')
const PROCLAIM = limitsShape('Election.proclaim')
const RESIGN = limitsShape('Election.resign')

/** Identifies a leader: its key, the key's create revision `rev`, and its lease. */
export type LeaderKey = Pick<v3electionpb.LeaderKey, 'key' | 'rev' | 'lease'>

/**
 * Replaces the leader's value without a new election.
 *
 * @throws ApiError `electionNotLeader` if the key is gone, or the error of the request
 */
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

/** Deletes the leader's key. Does nothing if it is already gone. */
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
 * A leader election among sessions, which are elected in the order in which they campaigned. A leader may be replaced
 * before it notices; see `Mutex` for fencing.
 */
export class Election {
  readonly #session: Session
  readonly #contender: Contender
  #position: QueuePosition | undefined

  constructor(session: Session, name: Uint8Array) {
    this.#session = session
    this.#contender = new Contender(session.client, name, session.leaseId)
  }

  /** The session's key in the election: `NAME/LEASE`. */
  get key(): Uint8Array {
    return this.#contender.key
  }

  /** The key's create revision, which increases with each leader; undefined unless elected. */
  get createRevision(): number | undefined {
    return this.#position?.createRevision
  }

  /** The response header of the request that joined the election; undefined unless elected. */
  get header(): etcdserverpb.ResponseHeader | undefined {
    return this.#position?.header
  }

  /**
   * Campaigns with `value` and waits until elected. On failure, the session leaves the election.
   *
   * @throws ApiError `sessionExpired` if the session is lost, or if its key turns out to be deleted when its turn
   *   comes; `contextCanceled` if `signal` aborts; `contextDeadlineExceeded` on timeout; or the error of a request
   */
  async campaign(value: Uint8Array, options: Pick<CallOptions, 'signal' | 'timeoutMs'> = {}): Promise<void> {
    CAMPAIGN.check(options)
    const enqueue = async (signal: AbortSignal): Promise<QueuePosition> => {
      const position = await this.#contender.enter(value, signal)
      if (compareBytes(position.value, value) !== 0)
        await proclaim(this.#session.client, this.#leaderKey(position), value, { signal })
      if (!position.isFirst) await this.#contender.waitForTurn(position, signal)
      return position
    }
    this.#position = undefined
    this.#position = await contend(this.#session, this.#contender, enqueue, options)
  }

  /**
   * Replaces the leader's value without a new election.
   *
   * @throws ApiError `electionNotLeader` if this session is not the leader
   */
  async proclaim(value: Uint8Array, options?: Pick<CallOptions, 'signal' | 'timeoutMs'>): Promise<void> {
    PROCLAIM.check(options)
    if (this.#position === undefined) throw new ApiError('electionNotLeader')
    try {
      await proclaim(this.#session.client, this.#leaderKey(this.#position), value, options)
    } catch (error) {
      if (error instanceof ApiError && error.reason === 'electionNotLeader') this.#position = undefined
      throw error
    }
  }

  /** Gives up leadership. Does nothing if this session is not the leader. */
  async resign(options?: Pick<CallOptions, 'signal' | 'timeoutMs'>): Promise<void> {
    RESIGN.check(options)
    if (this.#position === undefined) return
    await resign(this.#session.client, this.#leaderKey(this.#position), options)
    this.#position = undefined
  }

  #leaderKey({ createRevision }: QueuePosition): LeaderKey {
    return { key: this.key, rev: BigInt(createRevision), lease: this.#session.leaseId }
  }
}
