import { etcdserverpb } from '@etcd-ts/api'
import type { Calls, Limits } from './calls.ts'
import { EtcdError } from './errors.ts'

const { AlarmType } = etcdserverpb

/** How a member is. */
export interface Status {
  /** Of the member's program. */
  readonly version: string
  /** Of the member that was asked. */
  readonly memberId: bigint
  /** Of the member that leads; 0n: there is none. */
  readonly leaderId: bigint
  /** A learner gets all data but has no vote. */
  readonly isLearner: boolean
  /** Of the database file. */
  readonly sizeBytes: number
  /** How much of the file holds data: `defragment` gives the rest back. */
  readonly usedBytes: number
  /** Of the newest change that the member knows. */
  readonly revision: number
  /** Grows with each election. */
  readonly raftTerm: number
  /** Of the last entry in its log that is agreed on. */
  readonly raftIndex: number
  /** Of the last entry that it has applied: less than `raftIndex` while it is behind. */
  readonly appliedIndex: number
  /** What is wrong with the member, in its own words. */
  readonly errors: readonly string[]
}

/** Something that is wrong with a member until it is cleared. */
export interface Alarm {
  /** Of the member that has raised it. */
  readonly memberId: bigint
  /** `noSpace`: the member takes no writes until there is room and the alarm is cleared. `corrupt`: its data differ from the others'. */
  readonly type: 'noSpace' | 'corrupt'
}

const alarmTypes = { noSpace: AlarmType.NOSPACE, corrupt: AlarmType.CORRUPT } as const

/** What looks after the members. Calls that concern one member take its endpoint; by default the first of the client. */
export class Maintenance {
  readonly #calls: Calls

  constructor(calls: Calls) {
    this.#calls = calls
  }

  /** How a member is: it answers even without a leader. @param endpoint default: the first of the client */
  async status(endpoint?: string, limits?: Limits): Promise<Status> {
    const response = await this.#calls.repeatable({ ...limits, serializable: true }, (options) => {
      return this.#calls.core.maintenance.status(this.#endpointOr(endpoint), options)
    })
    return {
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
    }
  }

  /** Alarms that are on, of all members. */
  async alarms(limits?: Limits): Promise<Alarm[]> {
    const { alarms } = await this.#calls.repeatable(limits, (options) =>
      this.#calls.core.maintenance.alarms(options),
    )
    return alarms.map(({ memberID, alarm }) => ({
      memberId: memberID,
      type: alarm === AlarmType.NOSPACE ? 'noSpace' : 'corrupt',
    }))
  }

  /** Clears an alarm, as `alarms` gives it. */
  async disarm({ memberId, type }: Alarm, limits?: Limits): Promise<void> {
    const request = { memberID: memberId, alarm: alarmTypes[type] }
    await this.#calls.repeatable(limits, (options) => this.#calls.core.maintenance.disarm(request, options))
  }

  /**
   * Gives free space of a member's database back to the disk. The member answers nobody meanwhile.
   *
   * @param limits default of `timeoutMs`: none
   */
  async defragment(endpoint?: string, limits: Limits = {}): Promise<void> {
    const unlimited = { timeoutMs: Infinity, ...limits, serializable: true }
    await this.#calls.once(unlimited, (options) => {
      return this.#calls.core.maintenance.defragment(this.#endpointOr(endpoint), options)
    })
  }

  /** Hands the leadership of the cluster to another member. @throws EtcdError `notLeader` unless the client knows the leader's endpoint */
  async moveLeader(memberId: bigint, limits?: Limits): Promise<void> {
    const left = this.#calls.sharedLimits(limits)
    const { core } = this.#calls
    for (const endpoint of core.endpoints) {
      const status = await this.status(endpoint, left())
      // The leader alone can do it.
      if (status.leaderId !== status.memberId) continue
      await this.#calls.repeatable(left(), (options) =>
        core.maintenance.moveLeader(endpoint, memberId, options),
      )
      return
    }
    throw new EtcdError('notLeader', "none of the client's endpoints is that of the leader")
  }

  /**
   * The database of a member as it is now, for a backup: written to a file, it is what `etcdctl snapshot save` writes. A slow
   * reader holds the member back.
   *
   * ```ts
   * await pipeline(etcd.maintenance.snapshot(), createWriteStream('backup.db'))
   * ```
   */
  async *snapshot(
    endpoint?: string,
    { signal }: Pick<Limits, 'signal'> = {},
  ): AsyncGenerator<Uint8Array, void, undefined> {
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
