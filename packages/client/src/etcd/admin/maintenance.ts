import { etcdserverpb } from '@etcd-ts/api'
import { checkArgument, checkLimits, settingsShape } from '../../options/shape.ts'
import type { Calls, Limits } from '../calls.ts'
import { EtcdError } from '../errors.ts'
import { withToJson } from '../to-json.ts'

const { AlarmType } = etcdserverpb

/** The status of one member. */
export interface Status {
  /** The member's etcd version. */
  readonly version: string
  /** The ID of the member that responded. */
  readonly memberId: bigint
  /** The ID of the leader, or `0n` if the member knows of none. */
  readonly leaderId: bigint
  /** Whether it is a learner, which replicates the log but does not vote. */
  readonly isLearner: boolean
  /** The size of the database, to compare with the quota. In etcd-ts the file can be larger. */
  readonly sizeBytes: number
  /** The part of `sizeBytes` that is in use. `defragment` frees the rest. */
  readonly usedBytes: number
  /** The member's current store revision. */
  readonly revision: number
  /** The current Raft term. */
  readonly raftTerm: number
  /** The Raft commit index. */
  readonly raftIndex: number
  /** The index of the last applied entry. It trails `raftIndex` while the member catches up. */
  readonly appliedIndex: number
  /** The problems that the member reports, such as active alarms. */
  readonly errors: readonly string[]
}

/** An alarm. It stays active until it is cleared with `disarm`. */
export interface Alarm {
  /** The ID of the affected member. */
  readonly memberId: bigint
  /**
   * `noSpace`: the database has reached its quota, and writes are rejected. `corrupt`: the member's data differs from
   * its peers'.
   */
  readonly type: 'noSpace' | 'corrupt'
}

const alarmTypes = { noSpace: AlarmType.NOSPACE, corrupt: AlarmType.CORRUPT } as const
const ALARM = settingsShape<Alarm>({ memberId: 'id', type: ['noSpace', 'corrupt'] }, 'an alarm')

/**
 * Maintenance operations. Methods that address a single member take its endpoint, which defaults to the client's
 * first.
 */
export class Maintenance {
  readonly #calls: Calls

  constructor(calls: Calls) {
    this.#calls = calls
  }

  /** Returns a member's status. Works without a leader. */
  async status(endpoint?: string, limits?: Limits): Promise<Status> {
    checkArgument('the endpoint', 'string', endpoint ?? '')
    checkLimits('maintenance.status', limits)
    const response = await this.#calls.repeatable({ ...limits, serializable: true }, (options) => {
      return this.#calls.core.maintenance.status(this.#endpointOr(endpoint), options)
    })
    return withToJson({
      version: response.version,
      memberId: response.header!.memberId,
      leaderId: response.leader,
      isLearner: response.isLearner,
      sizeBytes: response.dbSize,
      usedBytes: response.dbSizeInUse,
      revision: response.header!.revision,
      raftTerm: response.raftTerm,
      raftIndex: response.raftIndex,
      appliedIndex: response.raftAppliedIndex,
      errors: response.errors,
    })
  }

  /** Lists the active alarms of all members. */
  async alarms(limits?: Limits): Promise<Alarm[]> {
    checkLimits('maintenance.alarms', limits)
    const { alarms } = await this.#calls.repeatable(limits, (options) =>
      this.#calls.core.maintenance.alarms(options),
    )
    return alarms.map(({ memberID, alarm }) =>
      withToJson<Alarm>({
        memberId: memberID,
        type: alarm === AlarmType.NOSPACE ? 'noSpace' : 'corrupt',
      }),
    )
  }

  /** Clears an alarm that `alarms` returned. */
  async disarm(alarm: Alarm, limits?: Limits): Promise<void> {
    checkLimits('maintenance.disarm', limits)
    checkArgument('an alarm', 'object', alarm)
    ALARM.check(alarm)
    const { memberId, type } = alarm
    if (memberId === undefined || !type) throw new TypeError('an alarm needs "memberId" and "type"')
    const request = { memberID: memberId, alarm: alarmTypes[type] }
    await this.#calls.idempotent(limits, (options) => this.#calls.core.maintenance.disarm(request, options))
  }

  /**
   * Defragments a member's database, returning free space to the file system. The member may block requests until it
   * has finished.
   *
   * @param limits there is no default timeout
   */
  async defragment(endpoint?: string, limits: Limits = {}): Promise<void> {
    checkArgument('the endpoint', 'string', endpoint ?? '')
    checkLimits('maintenance.defragment', limits)
    const unlimited = { timeoutMs: Infinity, ...limits, serializable: true }
    await this.#calls.once(unlimited, (options) => {
      return this.#calls.core.maintenance.defragment(this.#endpointOr(endpoint), options)
    })
  }

  /**
   * Transfers leadership to another member.
   *
   * @throws EtcdError `notLeader` if the current leader is not among the client's endpoints
   */
  async moveLeader(memberId: bigint, limits?: Limits): Promise<void> {
    checkArgument('a member ID', 'id', memberId)
    checkLimits('maintenance.moveLeader', limits)
    const left = this.#calls.sharedLimits(limits)
    const { core } = this.#calls
    for (const endpoint of core.endpoints) {
      const status = await this.status(endpoint, left())
      // Only the leader accepts this request.
      if (status.leaderId !== status.memberId) continue
      await this.#calls.idempotent(left(), (options) =>
        core.maintenance.moveLeader(endpoint, memberId, options),
      )
      return
    }
    throw new EtcdError('notLeader', "the leader is not among the client's endpoints")
  }

  /**
   * Streams a snapshot of a member's database in the format of `etcdctl snapshot save`. A slow consumer applies
   * backpressure to the member.
   *
   * ```ts
   * await pipeline(etcd.maintenance.snapshot(), createWriteStream('backup.db'))
   * ```
   */
  async *snapshot(
    endpoint?: string,
    options: Pick<Limits, 'signal'> = {},
  ): AsyncGenerator<Uint8Array, void, undefined> {
    checkArgument('the endpoint', 'string', endpoint ?? '')
    checkLimits('maintenance.snapshot', options)
    const { signal } = options
    try {
      yield* this.#calls.core.maintenance.snapshot(this.#endpointOr(endpoint), signal && { signal })
    } catch (error) {
      throw this.#calls.errorOf(error, signal)
    }
  }

  #endpointOr(endpoint: string | undefined): string {
    return endpoint ?? this.#calls.core.endpoints[0] ?? ''
  }
}
